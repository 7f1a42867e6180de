package syncpay

import (
	"encoding/json"
	"errors"
	"slices"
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
	// The debit and the credit balances of its accounts, each added up.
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
