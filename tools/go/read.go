package syncpay

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const pageCount = "1000"

// queryOf takes names and values in turn, and leaves out those that are empty.
func queryOf(metadata Metadata, pairs ...string) url.Values {
	query := url.Values{}
	for place := 0; place < len(pairs); place += 2 {
		if pairs[place+1] != "" {
			query.Set(pairs[place], pairs[place+1])
		}
	}
	for key, value := range metadata {
		query.Set("metadata."+key, value)
	}
	return query
}

func timeText(moment time.Time) string {
	if moment.IsZero() {
		return ""
	}
	return moment.UTC().Format(time.RFC3339Nano)
}

// segment makes text one part of a path. Dots too: a proxy would resolve "..".
func segment(text string) string { return strings.ReplaceAll(url.PathEscape(text), ".", "%2E") }

// fetch asks until accept takes an answer.
func (c *Client) fetch(ctx context.Context, path string, query url.Values, accept func([]byte) bool) error {
	seconds, _ := strconv.ParseUint(query.Get("wait"), 10, 16)
	q := question{path: path, wait: time.Duration(seconds) * time.Second, refusesOthers: path == "/v1/events"}
	if len(query) > 0 {
		separator := "?"
		if strings.Contains(path, "?") {
			separator = "&"
		}
		q.path += separator + strings.ReplaceAll(query.Encode(), "+", "%20")
	}
	q.isFinal = func(answer *reply) bool {
		if answer.body == nil {
			return false
		}
		answer.cause = "the response does not match the request"
		return accept(answer.body)
	}
	return c.ask(ctx, q)
}

// read decodes an answer. One that does not fit counts as none. Without a currency, an account that
// has only one is taken in that, and query gets it.
func read[T any](ctx context.Context, c *Client, path string, query url.Values, fits func(T) bool) (T, error) {
	var value T
	err := c.fetch(ctx, path, query, func(body []byte) bool {
		var decoded T
		if json.Unmarshal(body, &decoded) != nil || !fits(decoded) {
			return false
		}
		value = decoded
		return true
	})
	problem := refusal(err)
	if problem == nil || len(problem.Currencies) == 0 || query.Has("currency") {
		return value, err
	}
	if len(problem.Currencies) > 1 {
		problem.Status, problem.Code = http.StatusNotFound, CodeCurrencyAmbiguous
		return value, problem
	}
	query.Set("currency", problem.Currencies[0])
	return read(ctx, c, path, query, fits)
}

// page has the items of any list.
type page[T any] struct {
	items  []T
	cursor string
}

func (p *page[T]) UnmarshalJSON(data []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	for _, name := range []string{"accounts", "entries", "branches", "holds", "operations"} {
		if fields[name] != nil {
			return errors.Join(json.Unmarshal(fields[name], &p.items), json.Unmarshal(fields["next_cursor"], &p.cursor))
		}
	}
	return errors.New("syncpay: a page lacks its list")
}

func ended(ctx context.Context) error { return unavailable(nil, ctx.Err()) }

// pages yields the items of page after page, or an error as the last.
func pages[T any](ctx context.Context, c *Client, path string, metadata Metadata, pairs ...string) iter.Seq2[T, error] {
	return pagesOf[T](ctx, c, path, queryOf(metadata, pairs...))
}

func pagesOf[T any](ctx context.Context, c *Client, path string, filters url.Values) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		query := maps.Clone(filters)
		query.Set("limit", pageCount)
		for {
			found, err := read(ctx, c, path, query, func(p page[T]) bool { return p.items != nil })
			if err != nil {
				yield(*new(T), err)
				return
			}
			for _, item := range found.items {
				if ctx.Err() != nil {
					yield(*new(T), ended(ctx))
					return
				}
				if !yield(item, nil) {
					return
				}
			}
			if query.Set("cursor", found.cursor); found.cursor == "" {
				return
			}
		}
	}
}

// textHaving reads a text. One without this part counts as none.
func (c *Client) textHaving(ctx context.Context, path, part string) (text string, err error) {
	err = c.fetch(ctx, path, nil, func(body []byte) bool {
		if strings.Contains(string(body), part) {
			text = string(body)
		}
		return text != ""
	})
	return text, err
}

// Get reads any route from any node.
func (c *Client) Get(ctx context.Context, path string, query url.Values) (body []byte, err error) {
	if !strings.HasPrefix(path, "/") {
		return nil, errors.New("syncpay: a path begins with a slash")
	}
	err = c.fetch(ctx, path, query, func(found []byte) bool {
		body = found
		return true
	})
	return body, err
}
