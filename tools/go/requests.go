package syncpay

// Request is what can be asked of the ledger: one of the types of this file. Without a currency it
// is USD, and a day is like "2026-11-30".
type Request interface {
	// own returns its type, and itself without a struct that embeds it.
	own() (kind string, request Request)
}

// Metadata are an application's own pairs.
type Metadata map[string]string

// Payment moves money.
type Payment struct {
	Sender   string `json:"sender"`
	Receiver string `json:"receiver"`
	Amount   Amount `json:"amount"`
	Currency string `json:"currency,omitzero"`
	// Balancing is "sender", "receiver" or "both". Amount is then the most to move, or [All].
	Balancing string   `json:"balancing,omitzero"`
	Reference string   `json:"reference,omitzero"`
	Metadata  Metadata `json:"metadata,omitzero"`
	// ValueDate is the day on which it is booked.
	ValueDate string `json:"value_date,omitzero"`
	// Force ignores all limits, and the states frozen and receive_only.
	Force bool `json:"force,omitzero"`
	// AmountMax caps a member of a group whose Amount is [Rest].
	AmountMax Amount `json:"amount_max,omitzero"`
}

// Hold reserves money.
type Hold struct {
	Sender         string   `json:"sender"`
	Receiver       string   `json:"receiver"`
	Amount         Amount   `json:"amount"`
	Currency       string   `json:"currency,omitzero"`
	Balancing      string   `json:"balancing,omitzero"`
	TimeoutSeconds int      `json:"timeout_seconds,omitzero"`
	Reference      string   `json:"reference,omitzero"`
	Metadata       Metadata `json:"metadata,omitzero"`
	Force          bool     `json:"force,omitzero"`
	// AmountMax caps a member of a group whose Amount is [Rest].
	AmountMax Amount `json:"amount_max,omitzero"`
}

// Capture moves what a hold has reserved: Amount, which may be [Remaining].
type Capture struct {
	// Hold is the id of the hold, or of the group that has it as its Member.
	Hold   string `json:"hold"`
	Member *int   `json:"member,omitzero"`
	Amount Amount `json:"amount,omitzero"`
	// KeepOpen leaves the rest reserved.
	KeepOpen  bool     `json:"keep_open,omitzero"`
	Reference string   `json:"reference,omitzero"`
	Metadata  Metadata `json:"metadata,omitzero"`
	ValueDate string   `json:"value_date,omitzero"`
	// Force lets it take more than remains, also from a frozen account or after the hold's end.
	Force bool `json:"force,omitzero"`
	// AmountMax caps a member of a group whose Amount is [Rest].
	AmountMax Amount `json:"amount_max,omitzero"`
}

// AdjustHold changes the amount or the timeout of an open hold.
type AdjustHold struct {
	Hold   string `json:"hold"`
	Member *int   `json:"member,omitzero"`
	// Amount is the new total, including what was captured.
	Amount Amount `json:"amount,omitzero"`
	// TimeoutSeconds counts from this operation.
	TimeoutSeconds int      `json:"timeout_seconds,omitzero"`
	Reference      string   `json:"reference,omitzero"`
	Metadata       Metadata `json:"metadata,omitzero"`
	// ExpectedAmount rejects the adjustment unless the hold still has this total.
	ExpectedAmount Amount `json:"expected_amount,omitzero"`
	Force          bool   `json:"force,omitzero"`
}

// Annotate adds metadata to the applied operation whose id is Operation.
type Annotate struct {
	Operation string   `json:"operation"`
	Metadata  Metadata `json:"metadata"`
}

// Void releases a hold.
type Void struct {
	Hold      string   `json:"hold"`
	Member    *int     `json:"member,omitzero"`
	Reference string   `json:"reference,omitzero"`
	Metadata  Metadata `json:"metadata,omitzero"`
}

// Refund moves money back: Amount, which may be [Remaining].
type Refund struct {
	// Payment is the id of a payment, a capture or a group.
	Payment   string   `json:"payment"`
	Member    *int     `json:"member,omitzero"`
	Amount    Amount   `json:"amount,omitzero"`
	Reference string   `json:"reference,omitzero"`
	Metadata  Metadata `json:"metadata,omitzero"`
	ValueDate string   `json:"value_date,omitzero"`
	Force     bool     `json:"force,omitzero"`
	// AmountMax caps a member of a group whose Amount is [Rest].
	AmountMax Amount `json:"amount_max,omitzero"`
}

// Check is a member of a group that rejects the group unless the account meets all that is given.
type Check struct {
	Account      string  `json:"account"`
	Currency     string  `json:"currency,omitzero"`
	EntryCount   *uint64 `json:"entry_count,omitzero"`
	BalanceMin   Amount  `json:"balance_min,omitzero"`
	BalanceMax   Amount  `json:"balance_max,omitzero"`
	AvailableMin Amount  `json:"available_min,omitzero"`
	AvailableMax Amount  `json:"available_max,omitzero"`
}

// Group applies all of its members or none.
type Group struct {
	Members   []Request `json:"operations"`
	Reference string    `json:"reference,omitzero"`
	Metadata  Metadata  `json:"metadata,omitzero"`
	ValueDate string    `json:"value_date,omitzero"`
	// Total is shared by the members whose Amount is [Rest].
	Total Amount `json:"total,omitzero"`
}

// OpenAccount opens an account. Floor may be [Unlimited].
type OpenAccount struct {
	Account  string   `json:"account"`
	Currency string   `json:"currency,omitzero"`
	Floor    Amount   `json:"floor,omitzero"`
	Ceiling  Amount   `json:"ceiling,omitzero"`
	Metadata Metadata `json:"metadata,omitzero"`
	// SpendingLimit needs only its Amount and Per.
	SpendingLimit *SpendingLimit `json:"spending_limit,omitzero"`
	// SpendingLimits has at most one limit for each period.
	SpendingLimits []SpendingLimit `json:"spending_limits,omitzero"`
}

// ChangeAccount changes what is given. [NoLimit] removes a floor or a ceiling, and as the Amount of
// a spending limit it removes all those limits.
type ChangeAccount struct {
	Account  string `json:"account"`
	Currency string `json:"currency,omitzero"`
	Floor    Amount `json:"floor,omitzero"`
	Ceiling  Amount `json:"ceiling,omitzero"`
	// State is "open", "receive_only", "frozen" or "closed".
	State           string   `json:"state,omitzero"`
	Metadata        Metadata `json:"metadata,omitzero"`
	ExpectedVersion *uint64  `json:"expected_version,omitzero"`
	// Lift lets freezing or blocking weaken a stricter state.
	Lift bool `json:"lift,omitzero"`
	// SpendingLimit needs only its Amount and Per.
	SpendingLimit *SpendingLimit `json:"spending_limit,omitzero"`
	// SpendingLimits replaces all limits unless it is nil.
	SpendingLimits []SpendingLimit `json:"spending_limits,omitzero"`
}

// DefineCurrency defines a currency outside ISO 4217.
type DefineCurrency struct {
	Currency string `json:"currency"`
	Decimals uint8  `json:"decimals"`
}

// ClosePeriod closes all days up to and including one, for good.
type ClosePeriod struct {
	Through string `json:"through"`
}

// CloseUnchangedPeriod is like ClosePeriod, but is rejected unless the figures are still those of
// the trial balance whose Sequence it has.
type CloseUnchangedPeriod struct {
	Through  string `json:"through"`
	Sequence uint64 `json:"unchanged_since"`
}

func (r CloseUnchangedPeriod) own() (string, Request) { return "close_period", r }

func (r Payment) own() (string, Request)        { return "payment", r }
func (r Hold) own() (string, Request)           { return "hold", r }
func (r Capture) own() (string, Request)        { return "capture", r }
func (r AdjustHold) own() (string, Request)     { return "adjust_hold", r }
func (r Annotate) own() (string, Request)       { return "annotate", r }
func (r Void) own() (string, Request)           { return "void", r }
func (r Refund) own() (string, Request)         { return "refund", r }
func (r Check) own() (string, Request)          { return "check", r }
func (r Group) own() (string, Request)          { return "group", r }
func (r OpenAccount) own() (string, Request)    { return "open_account", r }
func (r ChangeAccount) own() (string, Request)  { return "change_account", r }
func (r DefineCurrency) own() (string, Request) { return "define_currency", r }
func (r ClosePeriod) own() (string, Request)    { return "close_period", r }
