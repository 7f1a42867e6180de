package syncpay

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// reply is what became of one try.
type reply struct {
	// body is nil unless a node has answered with a success.
	body []byte
	// problem is what a node has said instead.
	problem         *RefusedError
	cause           string
	mayHaveRecorded bool
	retryAfter      time.Duration
	// status is that of any response, also of one that no node has written.
	status int
	// err is the error of the network, or of the function for keys.
	err error
}

// attempt sends a request once, as POST if it has a body. It ends after silence without a byte.
func attempt(
	ctx context.Context, client *http.Client, target string, header http.Header, body []byte, silence time.Duration,
) reply {
	if ctx.Err() != nil {
		return reply{cause: "no time was left"}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(silence, cancel)
	defer timer.Stop()
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return reply{cause: "the URL is invalid"}
	}
	request.Header = header
	answer, err := client.Do(request)
	if err != nil {
		return failure(ctx, err)
	}
	defer func() { _ = answer.Body.Close() }()
	content, err := io.ReadAll(watched{answer.Body, func() { timer.Reset(silence) }})
	if err != nil {
		return failure(ctx, err)
	}
	own := replyOf(answer, content)
	own.status = answer.StatusCode
	own.mayHaveRecorded = own.mayHaveRecorded && body != nil && !request.URL.Query().Has("dry_run")
	return own
}

type watched struct {
	io.Reader
	beforeRead func()
}

func (w watched) Read(buffer []byte) (int, error) {
	w.beforeRead()
	return w.Reader.Read(buffer)
}

func failure(ctx context.Context, err error) reply {
	var (
		ofNetwork     *net.OpError
		ofCertificate *tls.CertificateVerificationError
		withURL       *url.Error
	)
	isUnsent := errors.As(err, &ofNetwork) && ofNetwork.Op == "dial" || errors.As(err, &ofCertificate)
	if errors.As(err, &withURL) {
		err = withURL.Err
	}
	if ctx.Err() != nil {
		return reply{cause: "no response in time", mayHaveRecorded: !isUnsent}
	}
	return reply{cause: err.Error(), mayHaveRecorded: !isUnsent, err: err}
}

func replyOf(answer *http.Response, content []byte) reply {
	status := answer.StatusCode
	// A page comes from a proxy.
	if status == http.StatusOK && !strings.Contains(answer.Header.Get("Content-Type"), "html") {
		return reply{body: content}
	}
	var body struct {
		RefusedError
		Source any `json:"source"`
	}
	err := json.Unmarshal(content, &body)
	problem := &body.RefusedError
	if err != nil || problem.Code == "" || problem.Message == "" {
		problem = nil
		if status == http.StatusRequestEntityTooLarge {
			problem = &RefusedError{Status: status, Code: CodeBodyTooLarge, Message: "A proxy refused the request as too large"}
		}
		cause := fmt.Sprintf("no syncpay node responds there (%d)", status)
		return reply{problem: problem, cause: cause, mayHaveRecorded: true}
	}
	problem.Status = status
	seconds, _ := strconv.ParseUint(answer.Header.Get("Retry-After"), 10, 16)
	return reply{
		problem: problem, cause: problem.sentence(), retryAfter: time.Duration(seconds) * time.Second,
		// Only a node marks its errors, and a gateway may have passed the request on.
		mayHaveRecorded: body.Source != "syncpay" || problem.leavesDoubt(),
	}
}

// isLasting reports whether it is a refusal that no further try can change.
func (r *reply) isLasting() bool {
	// A gateway may have passed an operation on, and then only another try gives its outcome.
	if r.problem == nil || r.mayHaveRecorded && r.problem.Status != http.StatusRequestEntityTooLarge {
		return false
	}
	return !r.problem.isTransient()
}
