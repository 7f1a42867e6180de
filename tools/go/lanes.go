package syncpay

import (
	"context"
	"sync"
	"time"
)

// connectionCount is the most reads that are under way to one node, and the most writes.
const connectionCount = 64

// laneName says which attempts share a lane. Reads have their own, so that slow ones leave
// connections for payments.
type laneName struct {
	node   string
	isRead bool
}

// lane has the attempts of one kind to one node. Those beyond the limit wait for their turn.
type lane struct {
	slots chan struct{}
	mutex sync.Mutex
	// answered is when an attempt has last ended with a response, and failed when one has without.
	answered, failed time.Time
}

func (c *Client) lane(name laneName) *lane {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.lanes[name] == nil {
		c.lanes[name] = &lane{slots: make(chan struct{}, connectionCount)}
	}
	return c.lanes[name]
}

func (l *lane) run(ctx context.Context, once func() reply) reply {
	began := time.Now()
	select {
	case l.slots <- struct{}{}:
		defer func() { <-l.slots }()
	case <-ctx.Done():
		return reply{cause: "no free connection in time"}
	}
	l.mutex.Lock()
	isSilent := l.failed.After(began) && began.After(l.answered)
	l.mutex.Unlock()
	// Otherwise each of the waiting attempts would find out for itself that a node is frozen.
	if isSilent {
		return reply{cause: "earlier requests have got no response"}
	}
	answer := once()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if answer.status != 0 {
		l.answered = time.Now()
	} else if ctx.Err() == nil {
		l.failed = time.Now()
	}
	return answer
}
