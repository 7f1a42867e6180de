// Package syncpay is a client of the payment ledger syncpay.
//
// A [Client] finds the members of a cluster, and sends each request to one after the other until
// there is a definite answer. The type of an error says what became of an operation:
// [RejectedError], [RefusedError], [UnavailableError] or [InDoubtError].
package syncpay

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// tryLimit is a little more than a node takes to say that an outcome is unknown.
const tryLimit = 4 * time.Second

// patience is how long cancelled calls may wait for a node in vain, before it is checked.
// After checkPatience for that check, it is demoted.
const patience, checkPatience = 500 * time.Millisecond, 2 * time.Second

const membersPath = "/v1/members"

// connectLimit ends a dial or a handshake, which net/http continues after its request has ended.
const connectLimit = 10 * time.Second

var visible = regexp.MustCompile(`^[!-~]+$`)

// Config has the settings of a [Client].
type Config struct {
	// Nodes has one URL or several. The other members are found through them. Without a scheme it
	// is HTTPS if TLS is set, or if there is a key and the host is not loopback.
	Nodes []string
	// Timeout is the time for one call with all its tries, unless the context ends it earlier. By
	// default it is 10 seconds.
	Timeout time.Duration
	// Key is an API key or a token. KeyFunc, if it is set, returns a fresh one for each request.
	Key     string
	KeyFunc func(context.Context) (string, error)
	// TLS has the authorities of the nodes' certificates, and this client's certificate.
	TLS *tls.Config
	// Transport sends the requests instead, for example with a traceparent. TLS is then not used.
	Transport http.RoundTripper
	// Batching says whether concurrent calls of [Client.Send] share requests. By default they do,
	// unless KeyFunc or Transport is set, which may add another user's credentials for each call. A
	// shared request has none of the values of its callers' contexts.
	Batching *bool
}

// hasTLSFiles says whether the client was given authorities or a certificate.
func (c Config) hasTLSFiles() bool {
	if own, isKnown := c.Transport.(*http.Transport); isKnown && own.TLSClientConfig != nil {
		given := own.TLSClientConfig
		return given.RootCAs != nil || len(given.Certificates) > 0 || given.GetClientCertificate != nil
	}
	return c.TLS != nil
}

// Client stays with the ledger that it has met first. Goroutines may share it.
type Client struct {
	http     *http.Client
	timeout  time.Duration
	key      func(context.Context) (string, error)
	isSecret bool
	// mayBePlain says whether the key may go to other hosts without TLS.
	mayBePlain bool
	// batches is nil if calls do not share requests.
	batches *batchQueue

	mutex sync.Mutex
	urls  []string
	// confirmed has the URLs that have shown their cluster. Nothing else is sent to the others.
	confirmed  map[string]bool
	memberKeys map[string]bool
	unanswered map[string]silence
	lanes      map[laneName]*lane
	// Requests name the ledger, and a node of another one refuses them.
	ledger string
}

// silence is how long cancelled calls have waited for a node since its last reply, and until when.
type silence struct {
	waited time.Duration
	until  time.Time
}

// NewClient checks the settings. It does not connect yet.
func NewClient(config Config) (*Client, error) {
	if len(config.Nodes) == 0 || config.Timeout < 0 {
		return nil, errors.New("syncpay: specify the URL of at least one node, and no negative timeout")
	}
	// A key from a file ends with a line break.
	if config.Key != "" && !visible.MatchString(strings.TrimSpace(config.Key)) {
		return nil, errors.New("syncpay: the key has a space, or a character that is not ASCII")
	}
	c := &Client{
		timeout: cmp.Or(config.Timeout, 10*time.Second), key: config.KeyFunc,
		confirmed: map[string]bool{}, memberKeys: map[string]bool{}, unanswered: map[string]silence{},
		lanes: map[laneName]*lane{},
	}
	isBatching := config.KeyFunc == nil && config.Transport == nil
	if config.Batching != nil {
		isBatching = *config.Batching
	}
	if isBatching {
		c.batches = &batchQueue{client: c}
	}
	if c.key == nil {
		c.key = func(context.Context) (string, error) { return config.Key, nil }
	}
	for _, text := range config.Nodes {
		node, isValid := nodeURL(text)
		if !isValid {
			// The text may have a password.
			shown := text[strings.LastIndex(text, "@")+1:]
			return nil, fmt.Errorf("syncpay: %q is not a node's URL; write http://HOST:PORT", shown)
		}
		hasKey := config.Key != "" || config.KeyFunc != nil
		if !strings.Contains(text, "://") && (config.hasTLSFiles() || hasKey && !isLoopback(node)) {
			node, _ = nodeURL("https://" + text)
		}
		c.mayBePlain = c.mayBePlain || !hasKey || strings.HasPrefix(strings.ToLower(text), "http://")
		c.urls, c.isSecret = append(c.urls, node), c.isSecret || isSecure(node)
	}
	if config.Transport == nil {
		config.Transport = &http.Transport{
			TLSClientConfig: config.TLS, MaxIdleConnsPerHost: 100, IdleConnTimeout: 30 * time.Second,
			DialContext: (&net.Dialer{Timeout: connectLimit}).DialContext, TLSHandshakeTimeout: connectLimit,
		}
	}
	c.http = &http.Client{
		Transport:     config.Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return c, nil
}

// Close ends the connections that are idle.
func (c *Client) Close() { c.http.CloseIdleConnections() }

func nodeURL(text string) (string, bool) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	parts, err := url.Parse(text)
	isValid := err == nil && (parts.Scheme == "http" || parts.Scheme == "https") && parts.Host != ""
	return strings.TrimRight(text, "/"), isValid && !strings.ContainsAny(text, "@?#")
}

func isSecure(node string) bool { return strings.HasPrefix(strings.ToLower(node), "https:") }

func isLoopback(node string) bool {
	parts, err := url.Parse(node)
	return err == nil && (strings.TrimSuffix(parts.Hostname(), ".") == "localhost" || net.ParseIP(parts.Hostname()).IsLoopback())
}

// question is a request with all its tries.
type question struct {
	path string
	// body makes that of the next try. It is nil for a read.
	body    func() []byte
	isFinal func(*reply) bool
	// wait is how long a node may wait before it answers.
	wait time.Duration
	// began is the start of the call. Later tries wait longer, so that a slow answer arrives.
	began time.Time
	// refusesOthers makes another ledger at all addresses a refusal.
	refusesOthers bool
	// deadline, if it is set, is the end of a call that has begun earlier.
	deadline time.Time
	// failed, if it is set, learns of each failed try.
	failed func(node string, answer *reply)
}

func (c *Client) try(ctx context.Context, node string, q question) reply {
	header := http.Header{"Content-Type": {"application/json"}}
	key, err := c.key(ctx)
	if err != nil {
		return reply{cause: "there is no key: " + err.Error(), err: err}
	}
	if key = strings.TrimSpace(key); key != "" && (isSecure(node) || !c.isSecret) {
		header.Set("Authorization", "Bearer "+key)
	}
	c.mutex.Lock()
	if c.ledger != "" {
		header.Set("Syncpay-Ledger", c.ledger)
	}
	c.mutex.Unlock()
	var body []byte
	if q.body != nil {
		body = q.body()
	}
	once := func() reply {
		sent := time.Now()
		answer := attempt(ctx, c.http, node+q.path, header, body, max(tryLimit, sent.Sub(q.began))+q.wait)
		c.noteEnd(node, sent, answer.status == 0 && ctx.Err() != nil, q.path == membersPath)
		return answer
	}
	if q.wait > 0 {
		return once()
	}
	return c.lane(laneName{node, body == nil && q.path != membersPath}).run(ctx, once)
}

// confirm learns the members from a node. It returns the failure if that is none of this cluster.
func (c *Client) confirm(ctx context.Context, node string, began time.Time) *reply {
	answer := c.try(ctx, node, question{path: membersPath, began: began})
	if answer.body == nil {
		answer.mayHaveRecorded = false
		return &answer
	}
	var found struct {
		Ledger  string
		Members []struct {
			Client    string
			PublicKey string `json:"public_key"`
		}
	}
	if json.Unmarshal(answer.body, &found) != nil || found.Members == nil {
		return &reply{cause: "no syncpay node responds there"}
	}
	ledger := found.Ledger
	c.mutex.Lock()
	defer c.mutex.Unlock()
	isKnown := len(c.memberKeys) == 0 || ledger != "" && ledger == c.ledger
	for _, member := range found.Members {
		isKnown = isKnown || c.memberKeys[member.PublicKey]
	}
	if !isKnown {
		return &reply{cause: "it belongs to another cluster"}
	}
	c.ledger = cmp.Or(c.ledger, ledger)
	// A cluster has no ledger at its very start.
	c.confirmed[node] = c.ledger != ""
	for _, member := range found.Members {
		if member.PublicKey != "" {
			c.memberKeys[member.PublicKey] = true
		}
		other, isValid := nodeURL(member.Client)
		isSafe := isSecure(other) || !c.isSecret && (c.mayBePlain || isLoopback(other))
		isReachable := isLoopback(node) || !isLoopback(other)
		if isValid && isSafe && isReachable && !slices.Contains(c.urls, other) {
			c.urls = append(c.urls, other)
		}
	}
	return nil
}

// next returns the first node that has not been asked, or nothing.
func (c *Client) next(asked map[string]bool) (node string, isConfirmed bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, node := range c.urls {
		if !asked[node] {
			return node, c.confirmed[node]
		}
	}
	return "", false
}

// demote makes a node that has failed the last to be asked. It may be another node by then.
// The caller holds the mutex.
func (c *Client) demote(node string) {
	c.urls = append(slices.DeleteFunc(c.urls, func(other string) bool { return other == node }), node)
	clear(c.confirmed)
}

// noteEnd notes that a request has ended. A cancelled one says nothing about its node, but all
// callers' deadlines may be too short to find it frozen. So after a long silence, the next call
// first asks for the members, which a node answers at once. The node is demoted only if that check
// stays unanswered too.
func (c *Client) noteEnd(node string, sent time.Time, isCancelled, isCheck bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	known, now := c.unanswered[node], time.Now()
	waited := known.waited + min(now.Sub(sent), now.Sub(known.until))
	if isCancelled && (waited < patience || isCheck && waited < checkPatience) {
		c.unanswered[node] = silence{waited, now}
		return
	}
	c.unanswered[node] = silence{0, now}
	if isCancelled {
		delete(c.confirmed, node)
		if isCheck {
			c.demote(node)
		}
	}
}

// ask tries one node after the other, until a reply is final. It returns a *RefusedError or an
// *UnavailableError.
func (c *Client) ask(outer context.Context, q question) error {
	q.began = time.Now()
	ctx, cancel := context.WithDeadline(outer, cmp.Or(q.deadline, q.began.Add(c.timeout).Add(q.wait)))
	defer cancel()
	failures := map[string]*reply{}
	for pause := 50 * time.Millisecond; ctx.Err() == nil; pause = min(2*pause, time.Second) {
		asked, rest, isOtherLedger := map[string]bool{}, pause, q.refusesOthers
		for node, isConfirmed := c.next(asked); node != "" && ctx.Err() == nil; node, isConfirmed = c.next(asked) {
			asked[node] = true
			var answer *reply
			if !isConfirmed {
				answer = c.confirm(ctx, node, q.began)
			}
			if answer == nil {
				own := c.try(ctx, node, q)
				answer = &own
			}
			if q.isFinal(answer) {
				return nil
			}
			if answer.isLasting() {
				return answer.problem
			}
			// A try that the deadline cut short would hide the cause.
			if ctx.Err() == nil || failures[node] == nil {
				failures[node] = answer
				if q.failed != nil {
					q.failed(node, answer)
				}
			}
			rest = max(rest, min(answer.retryAfter, time.Second))
			isOtherLedger = isOtherLedger && answer.problem != nil && answer.problem.Code == CodeOtherLedger
			if outer.Err() == nil {
				c.mutex.Lock()
				c.demote(node)
				c.mutex.Unlock()
			}
		}
		if isOtherLedger && ctx.Err() == nil {
			const message = "Another cluster is at the nodes' addresses"
			return &RefusedError{Status: http.StatusMisdirectedRequest, Code: CodeOtherLedger, Message: message}
		}
		select {
		case <-ctx.Done():
		case <-time.After(rest/2 + rand.N(rest/2)):
		}
	}
	return unavailable(failures, outer.Err())
}
