package syncpay

import (
	"context"
	"encoding/json"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"
)

func accountPath(name string) string { return "/v1/accounts/" + segment(name) }

func order(isAscending bool) string {
	if isAscending {
		return "asc"
	}
	return "desc"
}

// Account reads an account as it is now. Here and in the other reads of an account, an empty
// currency means USD, or else its only one.
func (c *Client) Account(ctx context.Context, name, currency string) (Account, error) {
	fits := func(found Account) bool { return found.Balance != "" }
	return read(ctx, c, accountPath(name), queryOf(nil, "currency", currency), fits)
}

// SumsAfter reads the sums of an account after an event.
func (c *Client) SumsAfter(ctx context.Context, name, currency string, sequence uint64) (Sums, error) {
	query := queryOf(nil, "currency", currency, "at_sequence", strconv.FormatUint(sequence, 10))
	return read(ctx, c, accountPath(name), query, func(found Sums) bool { return found.Balance != "" })
}

// BalanceAt reads the balance of an account at a time, as far as the error bounds of the stamps say.
func (c *Client) BalanceAt(ctx context.Context, name, currency string, at time.Time) (BalanceRange, error) {
	query := queryOf(nil, "currency", currency, "at", at.UTC().Format(time.RFC3339Nano))
	return read(ctx, c, accountPath(name), query, func(found BalanceRange) bool { return found.Least != "" })
}

// BalanceOn reads the balance from the operations that are dated up to and including a day.
func (c *Client) BalanceOn(ctx context.Context, name, currency, day string) (Amount, error) {
	type dated struct{ Balance Amount }
	query := queryOf(nil, "currency", currency)
	query.Set("on", day)
	found, err := read(ctx, c, accountPath(name), query, func(found dated) bool { return found.Balance != "" })
	return found.Balance, err
}

// AccountQuery chooses accounts. With Metadata, they are those that have its pairs.
type AccountQuery struct {
	Prefix, Currency string
	Metadata         Metadata
	// State is "open", "receive_only", "frozen" or "closed".
	State string
	// The bounds of the balance are inclusive, and need a Currency.
	BalanceMin, BalanceMax Amount
	// Pattern is like "customers/*/promo", where a * stands for one part of a name.
	Pattern string
}

// Accounts yields accounts in the order of their names.
func (c *Client) Accounts(ctx context.Context, q AccountQuery) iter.Seq2[Account, error] {
	return pages[Account](
		ctx, c, "/v1/accounts", q.Metadata, "prefix", q.Prefix, "currency", q.Currency,
		"state", q.State, "balance_min", string(q.BalanceMin), "balance_max", string(q.BalanceMax),
		"pattern", q.Pattern,
	)
}

// AccountsNamed reads the accounts with up to 100 names at one moment. It leaves out unknown names.
// An empty currency means all currencies.
func (c *Client) AccountsNamed(ctx context.Context, currency string, names ...string) ([]Account, error) {
	if len(names) == 0 {
		return nil, nil
	}
	query := queryOf(nil, "currency", currency)
	query["account"] = names
	var all []Account
	for account, err := range pagesOf[Account](ctx, c, "/v1/accounts", query) {
		if err != nil {
			return nil, err
		}
		all = append(all, account)
	}
	return all, nil
}

// EntryQuery chooses entries. What is zero does not count.
type EntryQuery struct {
	Currency, Reference string
	From, To            time.Time
	NewestFirst         bool
}

// Entries yields the entries of an account.
func (c *Client) Entries(ctx context.Context, name string, q EntryQuery) iter.Seq2[Entry, error] {
	return pages[Entry](
		ctx, c, accountPath(name)+"/entries", nil, "currency", q.Currency, "reference", q.Reference,
		"from", timeText(q.From), "to", timeText(q.To), "order", order(!q.NewestFirst),
	)
}

// Statement reads the statement of an account for the period from one time to before another.
func (c *Client) Statement(ctx context.Context, name, currency string, from, to time.Time) (Statement, error) {
	return c.statement(ctx, name, "currency", currency, "from", timeText(from), "to", timeText(to))
}

// StatementByDates reads the statement of an account from one day to before another.
func (c *Client) StatementByDates(ctx context.Context, name, currency, from, to string) (Statement, error) {
	return c.statement(ctx, name, "currency", currency, "from", from, "to", to, "dates", "value")
}

func (c *Client) statement(ctx context.Context, name string, pairs ...string) (Statement, error) {
	fits := func(found Statement) bool { return found.Closing.Balance != "" }
	return read(ctx, c, accountPath(name)+"/statement", queryOf(nil, pairs...), fits)
}

// Movements reads the entries of an account that moved money in a period, by date. Both days count,
// and an empty one leaves that end open.
func (c *Client) Movements(ctx context.Context, name, currency, from, through string) (Movements, error) {
	type whole = Movements
	type part struct {
		whole
		Cursor string `json:"next_cursor"`
	}
	query := queryOf(nil, "account", name, "currency", currency, "from", from, "through", through, "limit", pageCount)
	var all []Movement
	for {
		found, err := read(ctx, c, "/v1/movements", query, func(found part) bool { return found.Movements != nil })
		if err != nil {
			return Movements{}, err
		}
		if all = append(all, found.Movements...); found.Cursor == "" {
			found.Movements = all
			return found.whole, nil
		}
		query.Set("cursor", found.Cursor)
	}
}

// TrialBalanceQuery chooses a period, in which both days count. With Depth, accounts are added up
// by so many parts of their names.
type TrialBalanceQuery struct {
	From, Through, Prefix, Currency string
	Depth                           int
	// Pattern is like "customers/*/promo", where a * stands for one part of a name.
	Pattern string
}

// TrialBalance reads all pages of a trial balance.
func (c *Client) TrialBalance(ctx context.Context, q TrialBalanceQuery) (TrialBalance, error) {
	type part struct {
		TrialBalance
		Cursor string `json:"next_cursor"`
	}
	query := queryOf(
		nil, "from", q.From, "through", q.Through, "prefix", q.Prefix, "currency", q.Currency, "limit", pageCount,
		"pattern", q.Pattern,
	)
	if q.Depth != 0 {
		query.Set("depth", strconv.Itoa(q.Depth))
	}
	var rows []TrialBalanceRow
	for {
		found, err := read(ctx, c, "/v1/trial-balance", query, func(found part) bool { return found.Rows != nil })
		if err != nil {
			return TrialBalance{}, err
		}
		if rows = append(rows, found.Rows...); found.Cursor == "" {
			found.Rows = rows
			return found.TrialBalance, nil
		}
		query.Set("cursor", found.Cursor)
	}
}

// field reads one field of an answer.
func field[T any](ctx context.Context, c *Client, path, name string, pairs ...string) (value T, err error) {
	err = c.fetch(ctx, path, queryOf(nil, pairs...), func(body []byte) bool {
		var fields map[string]json.RawMessage
		value = *new(T)
		return json.Unmarshal(body, &fields) == nil && json.Unmarshal(fields[name], &value) == nil
	})
	return value, err
}

// ClosedThrough reads the last day that is closed; it is empty if none is.
func (c *Client) ClosedThrough(ctx context.Context) (string, error) {
	return field[string](ctx, c, "/v1/periods", "closed_through")
}

// Totals reads the sums of the accounts with a prefix, for each currency.
func (c *Client) Totals(ctx context.Context, prefix string) ([]Total, error) {
	return field[[]Total](ctx, c, "/v1/totals", "totals", "prefix", prefix)
}

// TotalsMatching reads the sums of the accounts that match a pattern such as "customers/*/promo",
// for each currency.
func (c *Client) TotalsMatching(ctx context.Context, pattern string) ([]Total, error) {
	type totals struct{ Totals []Total }
	fits := func(found totals) bool { return found.Totals != nil }
	found, err := read(ctx, c, "/v1/totals", url.Values{"pattern": {pattern}}, fits)
	return found.Totals, err
}

// Currencies reads those of ISO 4217, and the defined ones.
func (c *Client) Currencies(ctx context.Context) ([]Currency, error) {
	return field[[]Currency](ctx, c, "/v1/currencies", "currencies")
}

// Branches yields the names that continue a prefix up to the next "/", with their totals.
func (c *Client) Branches(ctx context.Context, prefix string) iter.Seq2[Branch, error] {
	return pages[Branch](ctx, c, "/v1/branches", nil, "prefix", prefix)
}

// Hold reads a hold as it is now, also after its end.
func (c *Client) Hold(ctx context.Context, id string) (HoldState, error) { return c.hold(ctx, id, "") }

// HoldOfGroup is [Client.Hold] for a member of a group.
func (c *Client) HoldOfGroup(ctx context.Context, id string, member int) (HoldState, error) {
	return c.hold(ctx, id, strconv.Itoa(member))
}

func (c *Client) hold(ctx context.Context, id, member string) (HoldState, error) {
	fits := func(found HoldState) bool { return found.TransactionID == id }
	return read(ctx, c, "/v1/holds/"+segment(id), queryOf(nil, "member", member), fits)
}

// Holds yields the open holds: all, or those of an account.
func (c *Client) Holds(ctx context.Context, account, currency string) iter.Seq2[HoldState, error] {
	return pages[HoldState](ctx, c, "/v1/holds", nil, "account", account, "currency", currency)
}

// Operation reads the outcome of an operation, also if it was rejected.
func (c *Client) Operation(ctx context.Context, id string) (Event, error) {
	fits := func(found Event) bool { return found.TransactionID == id }
	return read(ctx, c, "/v1/operations/"+segment(id), queryOf(nil), fits)
}

// Search chooses operations. What is zero does not count, and texts match exactly. A group matches
// by its members too.
type Search struct {
	Reference, Account, Currency string
	Metadata                     Metadata
	// Original is the id of the hold or the payment that a capture, a void or a refund is of.
	Original string
	Types    []string
	// Status is "applied" or "rejected".
	Status      string
	From, To    time.Time
	OldestFirst bool
	// Includes is like Types, and a group also matches by the types of its members.
	Includes []string
	// The first and the last value date that the client gave, both inclusive.
	ValueDateFrom, ValueDateThrough string
	// OnlyForced selects the operations with a forced posting.
	OnlyForced bool
	// Prefix selects the operations of the accounts under it. It must end in "/".
	Prefix string
	// Amount selects the operations with a leg of this amount. It needs a Currency.
	Amount Amount
}

// Operations yields the logged operations that pass all filters, also rejected ones.
func (c *Client) Operations(ctx context.Context, s Search) iter.Seq2[Event, error] {
	force := ""
	if s.OnlyForced {
		force = "true"
	}
	return pages[Event](
		ctx, c, "/v1/operations", s.Metadata, "reference", s.Reference, "account", s.Account,
		"currency", s.Currency, "original", s.Original, "type", strings.Join(s.Types, ","),
		"includes", strings.Join(s.Includes, ","), "value_date_from", s.ValueDateFrom,
		"value_date_through", s.ValueDateThrough, "force", force,
		"prefix", s.Prefix, "amount", string(s.Amount),
		"status", s.Status, "from", timeText(s.From), "to", timeText(s.To), "order", order(s.OldestFirst),
	)
}
