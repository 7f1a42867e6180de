package syncpay

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// This file lets concurrent calls of Send share a request.

// While so many requests are under way, further calls wait, but at most so long.
const underWayMax, batchWait = 2, 10 * time.Millisecond

// The most operations and bytes in a shared request.
const batchCountMax, batchBytesMax = 100, 16_000

// A node treats the whole request differently if it has an operation of one of these types.
var unsharedTypes = []string{"annotate", "close_period", "define_currency"}

func (l *line) mayShare() bool {
	return !l.isDecided && len(l.text)+len("[]") <= batchBytesMax && !slices.Contains(unsharedTypes, l.kind)
}

// batchQueue decides which calls share a request, and when it is sent.
type batchQueue struct {
	client *Client

	mutex         sync.Mutex
	underWayCount int
	waiting       *batch
}

// enter returns nil if the call may send its operation at once. It must then call finish.
func (q *batchQueue) enter(one *line, deadline time.Time) *caller {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.waiting != nil {
		if added := q.waiting.add(one, deadline); added != nil {
			return added
		}
		q.flush()
	} else if q.underWayCount < underWayMax {
		q.underWayCount++
		return nil
	}
	next := &batch{due: time.Now().Add(batchWait), byteCount: len("["), failures: map[string]*reply{}}
	next.ctx, next.cancel = context.WithCancel(context.Background())
	next.timer = time.AfterFunc(batchWait, func() {
		q.mutex.Lock()
		defer q.mutex.Unlock()
		if q.waiting == next {
			q.flush()
		}
	})
	q.waiting = next
	return next.add(one, deadline)
}

// flush sends the batch that waits. The mutex must be held.
func (q *batchQueue) flush() {
	due := q.waiting
	if due == nil {
		return
	}
	due.timer.Stop()
	q.waiting = nil
	q.underWayCount++
	go func() {
		defer q.finish()
		due.send(q.client)
	}()
}

// finish notes that a request has returned.
func (q *batchQueue) finish() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.underWayCount--
	q.flush()
}

// batch has the calls of one request. They have begun within batchWait, so one deadline serves all.
type batch struct {
	due   time.Time
	timer *time.Timer
	// ctx ends when all calls have been cancelled.
	ctx    context.Context
	cancel context.CancelFunc

	// mutex also guards the lines of the callers.
	mutex sync.Mutex
	// callers are those that are still in the batch.
	callers   []*caller
	byteCount int
	deadline  time.Time
	// sent has the lines of the try that is under way.
	sent     []*line
	failures map[string]*reply
}

type caller struct {
	*line
	batch *batch
	// dismissed is closed when the line is decided, or else must be sent alone.
	dismissed chan struct{}
}

// add returns nil if the batch has no room.
func (b *batch) add(one *line, deadline time.Time) *caller {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	byteCount := b.byteCount + len(one.text) + 1
	isOver := b.ctx.Err() != nil || len(b.callers) > 0 && time.Now().After(b.due)
	if isOver || len(b.callers) == batchCountMax || byteCount > batchBytesMax {
		return nil
	}
	added := &caller{line: one, batch: b, dismissed: make(chan struct{})}
	b.callers = append(b.callers, added)
	b.byteCount = byteCount
	if deadline.After(b.deadline) {
		b.deadline = deadline
	}
	return added
}

// wait returns when the line is decided, or else must be sent alone.
func (c *caller) wait(ctx context.Context) {
	select {
	case <-c.dismissed:
		return
	case <-ctx.Done():
	}
	b := c.batch
	b.mutex.Lock()
	defer b.mutex.Unlock()
	c.isInDoubt = c.isInDoubt || slices.Contains(b.sent, c.line)
	c.end(unavailable(b.failures, ctx.Err()))
	b.dismiss(func(other *caller) bool { return other == c })
	if len(b.callers) == 0 {
		b.cancel()
	}
}

// dismiss lets callers go on. The mutex must be held.
func (b *batch) dismiss(isChosen func(*caller) bool) {
	b.callers = slices.DeleteFunc(b.callers, func(one *caller) bool {
		if !isChosen(one) {
			return false
		}
		close(one.dismissed)
		return true
	})
}

func (b *batch) send(client *Client) {
	var err error
	defer func() {
		// One operation may have caused a refusal, and KeyFunc or Transport may panic. Alone, each call
		// meets only its own error, in its own goroutine.
		_ = recover()
		b.mutex.Lock()
		defer b.mutex.Unlock()
		isLate := errors.As(err, new(*UnavailableError))
		b.dismiss(func(one *caller) bool {
			one.isInDoubt = one.isInDoubt || slices.Contains(b.sent, one.line)
			if isLate {
				one.end(err)
			}
			return true
		})
		b.cancel()
	}()
	err = client.ask(b.ctx, question{
		path: "/v1/operations", deadline: b.deadline, body: b.body, isFinal: b.isFinal,
		failed: func(node string, answer *reply) {
			b.mutex.Lock()
			defer b.mutex.Unlock()
			b.failures[node] = answer
		},
	})
}

func (b *batch) body() []byte {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.sent = make([]*line, len(b.callers))
	for place, one := range b.callers {
		b.sent[place] = one.line
	}
	return listOf(b.sent)
}

func (b *batch) isFinal(answer *reply) bool {
	// Only this goroutine changes sent, and reading the response changes no line.
	results := resultsAbout(answer, b.sent)
	// A node refuses all operations of a request if one needs a feature level that the log lacks.
	needsUpgrade := func(problem *RefusedError) bool { return problem != nil && problem.Code == "cluster_not_upgraded" }
	mustPart := answer.body != nil && results == nil || mayDependOnContents(answer.status) || needsUpgrade(answer.problem) ||
		slices.ContainsFunc(results, func(result Result) bool { return needsUpgrade(refusal(result.Err)) })
	b.mutex.Lock()
	defer b.mutex.Unlock()
	// If all calls were cancelled, the try counts as failed, because its node may be frozen.
	if b.ctx.Err() != nil {
		return false
	}
	record(answer, b.sent, results)
	b.sent = nil
	b.dismiss(func(one *caller) bool { return one.isDecided || mustPart })
	return len(b.callers) == 0
}
