package syncpay

import (
	"cmp"
	"context"
	"iter"
	"math"
	"net/http"
	"slices"
	"strings"
)

// waitSeconds is how long a node waits for an event. A node that hangs is left a little later.
const waitSeconds = "5"

// Feed chooses events.
type Feed struct {
	// After is a position or a sequence; empty for the beginning. "end" begins when the loop does.
	After  string
	Prefix string
	Types  []string
	// Follow waits for new events. Without it, the loop ends with those that exist when it begins.
	Follow bool
}

type feedPage struct {
	Events    []Event
	Next      uint64
	Position  string
	Positions []string
	Rights    map[string][]string
}

func (p feedPage) fits() bool {
	return p.Events != nil && len(p.Positions) == len(p.Events) && p.Position != "" && p.Rights != nil
}

func (p feedPage) covers(before map[string][]string) bool {
	for kind, prefixes := range before {
		for _, prefix := range prefixes {
			if !slices.ContainsFunc(p.Rights[kind], func(own string) bool { return strings.HasPrefix(prefix, own) }) {
				return false
			}
		}
	}
	return true
}

// Events yields events in order and each once, whichever nodes fail; or an error as the last.
//
// To go on after an error or a restart, pass the Position of the last event. That is refused if the
// cluster has another history up to there: it is another one, or was restored from a backup.
func (c *Client) Events(ctx context.Context, feed Feed) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		if err := c.events(ctx, feed, yield); err != nil {
			yield(Event{}, err)
		}
	}
}

func (c *Client) events(ctx context.Context, feed Feed, yield func(Event, error) bool) error {
	query := queryOf(nil, "prefix", feed.Prefix, "type", strings.Join(feed.Types, ","), "after", "end")
	position, end := cmp.Or(feed.After, "0"), uint64(math.MaxUint64)
	// A request for the end that is sent again would pass what happens meanwhile.
	if !feed.Follow || position == "end" {
		last, err := read(ctx, c, "/v1/events", query, feedPage.fits)
		if err != nil {
			return err
		}
		if !feed.Follow {
			end = last.Next
		}
		if position == "end" {
			position = last.Position
		}
	}
	if feed.Follow {
		query.Set("wait", waitSeconds)
	}
	var rights map[string][]string
	for {
		query.Set("after", position)
		found, err := read(ctx, c, "/v1/events", query, feedPage.fits)
		if err != nil {
			return err
		}
		if !found.covers(rights) {
			const message = "The client's permissions were reduced, so it would miss events or entries"
			return &RefusedError{Status: http.StatusForbidden, Code: "rights_changed", Message: message}
		}
		for place, event := range found.Events {
			event.Position = found.Positions[place]
			if ctx.Err() != nil {
				return ended(ctx)
			}
			if event.Sequence > end || !yield(event, nil) {
				return nil
			}
		}
		if found.Next >= end {
			return nil
		}
		position = found.Position
		rights = found.Rights
	}
}
