package syncpay

import (
	"encoding/json"
	"errors"
	"slices"
	"time"
)

// Sums are those of an account at one moment.
type Sums struct {
	Balance   Amount `json:"balance"`
	Available Amount `json:"available"`
	Received  Amount `json:"received"`
	Sent      Amount `json:"sent"`
	HeldIn    Amount `json:"held_in"`
	HeldOut   Amount `json:"held_out"`
}

// Account is one name in one currency. Floor and Ceiling are empty if it has none.
type Account struct {
	Sums
	Name       string   `json:"account"`
	Currency   string   `json:"currency"`
	Floor      Amount   `json:"floor"`
	Ceiling    Amount   `json:"ceiling"`
	State      string   `json:"state"`
	Version    uint64   `json:"version"`
	EntryCount uint64   `json:"entry_count"`
	Metadata   Metadata `json:"metadata"`
}

// Entry is the change of one account by one step, and its sums after that.
type Entry struct {
	Sums
	Account       string    `json:"account"`
	Currency      string    `json:"currency"`
	Number        uint64    `json:"number"`
	TransactionID string    `json:"transaction_id"`
	Type          string    `json:"type"`
	OtherAccount  string    `json:"other_account"`
	Amount        Amount    `json:"amount"`
	Reference     string    `json:"reference"`
	Time          time.Time `json:"time"`
}

// Event is an operation with its outcome, or an expiry.
type Event struct {
	// Sequence is its place in the log; 0 in a dry run.
	Sequence      uint64 `json:"sequence"`
	TransactionID string `json:"transaction_id"`
	Type          string `json:"type"`
	// Code is "applied", or why it was rejected. Message then says that in words.
	Code      string `json:"code"`
	Message   string `json:"error"`
	Duplicate bool   `json:"duplicate"`
	Sender    string `json:"sender"`
	Receiver  string `json:"receiver"`
	// Amount is, of a rejected operation, what was asked for.
	Amount    Amount   `json:"amount"`
	Currency  string   `json:"currency"`
	Reference string   `json:"reference"`
	Metadata  Metadata `json:"metadata"`
	Entries   []Entry  `json:"entries"`
	// Unchecked has, in a dry run, the accounts whose limits the client may not try out.
	Unchecked []string `json:"unchecked"`
	// Position says, in the feed, where to go on after it.
	Position string `json:"position,omitzero"`
	// JSON has everything that the node said.
	JSON json.RawMessage `json:"-"`
}

// Applied is false if the ledger has rejected it.
func (e Event) Applied() bool { return e.Code == "applied" }

// UnmarshalJSON reads a node's answer.
func (e *Event) UnmarshalJSON(data []byte) error {
	type fields Event
	whole := struct {
		*fields
		Event struct{ Sequence uint64 }
	}{fields: (*fields)(e)}
	if err := json.Unmarshal(data, &whole); err != nil {
		return err
	}
	e.Sequence, e.JSON = max(e.Sequence, whole.Event.Sequence), slices.Clone(data)
	if e.Code == "" {
		return errors.New("syncpay: an event lacks its outcome")
	}
	return nil
}

// HoldState is reserved money. Member is its position, if a group has made it.
type HoldState struct {
	TransactionID string `json:"transaction_id"`
	Member        *int   `json:"member"`
	State         string `json:"state"`
	Sender        string `json:"sender"`
	Receiver      string `json:"receiver"`
	Currency      string `json:"currency"`
	Amount        Amount `json:"amount"`
	Captured      Amount `json:"captured"`
	Remaining     Amount `json:"remaining"`
	// Expires is zero if it never does.
	Expires time.Time `json:"expires"`
}

// Total has the sums of some accounts in one currency.
type Total struct {
	Sums
	Currency     string `json:"currency"`
	AccountCount uint64 `json:"accounts"`
}

// Branch is an account, or a name that ends with "/" and stands for all accounts below it.
type Branch struct {
	Name      string  `json:"name"`
	IsAccount bool    `json:"is_account"`
	Totals    []Total `json:"totals"`
}

// Currency has a code, and the decimals of its amounts.
type Currency struct {
	Code     string `json:"currency"`
	Decimals uint8  `json:"decimals"`
}

// BalanceRange has the bounds of a past balance. They allow for entries whose time no stamp proves.
type BalanceRange struct {
	Least    Amount `json:"balance_least_with_undatable"`
	Greatest Amount `json:"balance_greatest_with_undatable"`
}

// Statement has the entries of a period, and the sums before and after them. Of all these sums,
// only Balance, HeldIn and HeldOut are set.
type Statement struct {
	Account  string  `json:"account"`
	Currency string  `json:"currency"`
	Opening  Sums    `json:"opening"`
	Entries  []Entry `json:"entries"`
	Closing  Sums    `json:"closing"`
}

// TrialBalanceRow has the sums of an account in a period, or of those below a name. A total has no
// name.
type TrialBalanceRow struct {
	Name     string `json:"name"`
	Currency string `json:"currency"`
	Opening  Amount `json:"opening"`
	Received Amount `json:"received"`
	Sent     Amount `json:"sent"`
	Closing  Amount `json:"closing"`
}

// TrialBalance has the sums of accounts in a period, by date. Those of a final one never change.
type TrialBalance struct {
	Rows     []TrialBalanceRow `json:"rows"`
	Totals   []TrialBalanceRow `json:"totals"`
	Final    bool              `json:"final"`
	Sequence uint64            `json:"sequence"`
}
