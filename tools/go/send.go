package syncpay

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"
)

// The most operations and bytes in one request. nginx takes 1 MiB by default.
const listCountMax, listBytesMax = 1000, 1_000_000

// Result is what became of one operation of a list: Event counts if Err is nil.
type Result struct {
	Event Event
	Err   error
}

// line is an operation as it is sent.
type line struct {
	Operation
	Result
	text      []byte
	isDecided bool
	// isInDoubt says that a try may have recorded it.
	isInDoubt bool
}

// Send applies an operation once. Concurrent calls may share a request; see [Config].
func (c *Client) Send(ctx context.Context, operation Operation) (Event, error) {
	one, deadline := linesOf([]Operation{operation})[0], time.Now().Add(c.timeout)
	if c.batches != nil && ctx.Err() == nil && one.mayShare() {
		if waiting := c.batches.enter(one, deadline); waiting != nil {
			waiting.wait(ctx)
		} else {
			defer c.batches.finish()
		}
	}
	if !one.isDecided {
		_ = c.send(ctx, "/v1/operations", []*line{one}, deadline) // The line has the error.
	}
	return one.Event, one.Err
}

// SendAll applies independent operations, and returns the result of each.
//
// They are applied in order, unless a failure makes it send some of them again: use a [Group] for
// those that need each other. The timeout holds for each request, of up to a thousand.
func (c *Client) SendAll(ctx context.Context, operations ...Operation) []Result {
	return c.sendAll(ctx, "/v1/operations", operations)
}

// SendAllBrief is a faster [Client.SendAll], whose events have no entries, amount or message.
func (c *Client) SendAllBrief(ctx context.Context, operations ...Operation) []Result {
	return c.sendAll(ctx, "/v1/operations?entries=false", operations)
}

// DryRun says what [Client.Send] would do now. Nothing is logged, and a rejection is no error.
func (c *Client) DryRun(ctx context.Context, operation Operation) (Event, error) {
	results, err := c.DryRunAll(ctx, operation)
	if err != nil {
		return Event{}, err
	}
	return results[0].Event, results[0].Err
}

// DryRunAll is [Client.DryRun] for operations in order. They must fit into one request.
func (c *Client) DryRunAll(ctx context.Context, operations ...Operation) ([]Result, error) {
	lines := linesOf(operations)
	for _, one := range lines {
		if one.isDecided {
			return nil, one.Err
		}
	}
	if len(lines) == 0 {
		return nil, nil
	}
	var results []Result
	err := c.ask(ctx, question{
		path: "/v1/operations?dry_run=true",
		body: func() []byte { return listOf(lines) },
		isFinal: func(answer *reply) bool {
			results = resultsAbout(answer, lines)
			for _, result := range results {
				if problem := refusal(result.Err); problem != nil && problem.Status >= 500 {
					answer.cause = problem.sentence()
				}
			}
			return results != nil && answer.cause == ""
		},
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}

func linesOf(operations []Operation) []*line {
	lines := make([]*line, len(operations))
	for place, operation := range operations {
		text, err := operation.MarshalJSON()
		lines[place] = &line{Operation: operation, text: text}
		if err != nil {
			lines[place].end(&RefusedError{Status: http.StatusBadRequest, Code: CodeOperationInvalid, Message: err.Error()})
		}
	}
	return lines
}

func undecided(lines []*line) []*line {
	return slices.DeleteFunc(slices.Clone(lines), func(one *line) bool { return one.isDecided })
}

func listOf(lines []*line) []byte {
	texts := make([][]byte, len(lines))
	for place, one := range lines {
		texts[place] = one.text
	}
	return slices.Concat([]byte("["), bytes.Join(texts, []byte(",")), []byte("]"))
}

func refusal(err error) (problem *RefusedError) {
	errors.As(err, &problem)
	return problem
}

// end decides a line with an error that says nothing of earlier tries.
func (l *line) end(err error) {
	if l.isDecided {
		return
	}
	if l.isInDoubt {
		err = &InDoubtError{TransactionID: l.id, cause: err.Error(), wrapped: errors.Unwrap(err)}
	}
	l.Err, l.isDecided = err, true
}

func (c *Client) sendAll(ctx context.Context, path string, operations []Operation) []Result {
	lines := linesOf(operations)
	var failure error
	for rest := undecided(lines); len(rest) > 0 && failure == nil; {
		count, size := 1, len(rest[0].text)
		for ; count < min(len(rest), listCountMax); count++ {
			if size += len(rest[count].text) + 1; size > listBytesMax {
				break
			}
		}
		failure, rest = c.send(ctx, path, rest[:count], time.Time{}), rest[count:]
	}
	results := make([]Result, len(lines))
	for place, one := range lines {
		// Later ones would fail in the same way, each after its own time.
		one.end(failure)
		results[place] = one.Result
	}
	return results
}

// send decides each line. It returns the failure that later operations would meet too.
func (c *Client) send(ctx context.Context, path string, lines []*line, deadline time.Time) error {
	err := c.ask(ctx, question{
		path: path, deadline: deadline,
		body: func() []byte { return listOf(lines) },
		isFinal: func(answer *reply) bool {
			record(answer, lines, resultsAbout(answer, lines))
			lines = undecided(lines)
			return len(lines) == 0
		},
	})
	failure, problem := err, refusal(err)
	// One operation may spoil a list's JSON, and a node or a proxy may take shorter ones.
	if problem != nil && (problem.Status == http.StatusBadRequest || problem.Status == http.StatusRequestEntityTooLarge) {
		failure = nil
		if half := len(lines) / 2; half > 0 {
			if failure = c.send(ctx, path, lines[:half], deadline); failure == nil {
				failure = c.send(ctx, path, lines[half:], deadline)
			}
		}
	}
	for _, one := range lines {
		one.end(cmp.Or(failure, err))
	}
	return failure
}

// record notes what a try says about each of its lines.
func record(answer *reply, lines []*line, results []Result) {
	for _, one := range lines {
		one.isInDoubt = one.isInDoubt || answer.mayHaveRecorded
	}
	for place, result := range results {
		one, problem := lines[place], refusal(result.Err)
		switch {
		case one.isDecided:
			// Its call has ended meanwhile.
		case problem == nil && !result.Event.Applied():
			one.Err, one.isDecided = &RejectedError{Code: result.Event.Code, Event: result.Event}, true
		case problem == nil || problem.endsDoubt():
			one.Result, one.isDecided = result, true
		case problem.isTransient():
			answer.cause, one.isInDoubt = problem.sentence(), one.isInDoubt || problem.leavesDoubt()
		default:
			one.end(problem)
		}
	}
}

// resultsAbout returns the answers about these lines; none unless all can be read, and are about
// these.
func resultsAbout(answer *reply, lines []*line) []Result {
	if answer.body == nil {
		return nil
	}
	var items []json.RawMessage
	results := make([]Result, len(lines))
	fits := json.Unmarshal(answer.body, &items) == nil && len(items) == len(lines)
	for place := 0; fits && place < len(lines); place++ {
		results[place], fits = lines[place].read(items[place])
	}
	if !fits {
		answer.cause, answer.mayHaveRecorded = "the response does not match the request", true
		return nil
	}
	return results
}

func (l *line) read(item []byte) (result Result, fits bool) {
	var head struct {
		RefusedError
		ID string `json:"transaction_id"`
	}
	if json.Unmarshal(item, &head) != nil {
		return result, false
	}
	if head.Status != 0 {
		// A node does not repeat an id that it cannot read.
		isUnnamed := head.ID == "" && head.Status == http.StatusBadRequest || len(l.id) > 100 || !visible.MatchString(l.id)
		return Result{Err: &head.RefusedError}, head.ID == l.id || isUnnamed
	}
	// An answer without entries has no type.
	result.Event.Type = l.kind
	fits = head.ID == l.id && json.Unmarshal(item, &result.Event) == nil
	return result, fits
}
