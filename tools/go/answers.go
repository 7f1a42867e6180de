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
	// Sequence is the place of its operation in the log; 0 in a dry run.
	Sequence uint64 `json:"sequence,omitzero"`
	// Member is its position in a group, and empty outside one.
	Member    json.Number `json:"member,omitzero"`
	ValueDate string      `json:"value_date,omitzero"`
	// OriginalReference is, in a list, that of the hold or the payment that it refers to.
	OriginalReference string `json:"original_reference,omitzero"`
	// HeldAmount is, in a list, what a hold reserved, or what a void or an expiry released.
	HeldAmount Amount `json:"held_amount,omitzero"`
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

	// The following fields are zero in events that do not have them. The HTTP API describes each.

	Status    string `json:"status,omitzero"`
	Principal string `json:"principal,omitzero"`
	ValueDate string `json:"value_date,omitzero"`
	// Hold and Payment are the ids of what it captures, voids, expires or refunds.
	Hold    string `json:"hold,omitzero"`
	Payment string `json:"payment,omitzero"`
	// In a rejection, Account, Member and Field say what is at fault.
	Account         string  `json:"account,omitzero"`
	Member          *int    `json:"member,omitzero"`
	Field           string  `json:"field,omitzero"`
	Force           bool    `json:"force,omitzero"`
	Balancing       string  `json:"balancing,omitzero"`
	TimeoutSeconds  int     `json:"timeout_seconds,omitzero"`
	Final           *bool   `json:"final,omitzero"`
	State           string  `json:"state,omitzero"`
	ExpectedVersion *uint64 `json:"expected_version,omitzero"`
	Decimals        *uint8  `json:"decimals,omitzero"`
	Through         string  `json:"through,omitzero"`
	Zone            string  `json:"zone,omitzero"`
	Refunded        Amount  `json:"refunded,omitzero"`
	// Floor and Ceiling are a JSON string, or null if the operation removes the limit.
	Floor   json.RawMessage `json:"floor,omitzero"`
	Ceiling json.RawMessage `json:"ceiling,omitzero"`
	// Operations are the members of a group.
	Operations      []json.RawMessage `json:"operations,omitzero"`
	RefundedMembers []json.RawMessage `json:"refunded_members,omitzero"`
	// Log has its place in the log, and its timestamp with the error bound.
	Log json.RawMessage `json:"event,omitzero"`

	// JSON is the text that it was read from, also with the fields of later versions.
	JSON json.RawMessage `json:"-"`
}

// Applied is false if the ledger has rejected it.
func (e Event) Applied() bool { return e.Code == CodeApplied }

// UnmarshalJSON reads a node's answer, or an Event that was written as JSON.
func (e *Event) UnmarshalJSON(data []byte) error {
	type fields Event
	if err := json.Unmarshal(data, (*fields)(e)); err != nil {
		return err
	}
	var place struct{ Sequence uint64 }
	if e.Log != nil {
		if err := json.Unmarshal(e.Log, &place); err != nil {
			return err
		}
	}
	e.Sequence, e.JSON = max(e.Sequence, place.Sequence), slices.Clone(data)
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
	Expires   time.Time `json:"expires"`
	Reference string    `json:"reference,omitzero"`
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

// Movement is an entry that moved money, with its day in the books.
type Movement struct {
	Number               uint64 `json:"number"`
	TransactionID        string `json:"transaction_id"`
	Date                 string `json:"date"`
	Amount               Amount `json:"amount"`
	OtherAccount         string `json:"other_account"`
	Reference            string `json:"reference,omitzero"`
	EndToEndID           string `json:"end_to_end_id,omitzero"`
	PaymentInformationID string `json:"payment_information_id,omitzero"`
}

// Movements has those of an account in a period, in the order of the log, with its balances.
type Movements struct {
	Account   string     `json:"account"`
	Currency  string     `json:"currency"`
	Opening   Amount     `json:"opening"`
	Movements []Movement `json:"movements"`
	Closing   Amount     `json:"closing"`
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
	// The debit and the credit balances of its accounts, each added up. Nodes give them from 1.4.0 on.
	ClosingDebit  Amount `json:"closing_debit"`
	ClosingCredit Amount `json:"closing_credit"`
}

// TrialBalance has the sums of accounts in a period, by date. Those of a final one never change.
type TrialBalance struct {
	Rows     []TrialBalanceRow `json:"rows"`
	Totals   []TrialBalanceRow `json:"totals"`
	Final    bool              `json:"final"`
	Sequence uint64            `json:"sequence"`
	Ledger   string            `json:"ledger"`
	Zone     string            `json:"zone"`
}
