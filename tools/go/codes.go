package syncpay

// CodeApplied is the Code of an [Event] that was applied.
const CodeApplied = "applied"

// The codes of a [RefusedError] that applications usually handle. There are more, which name an
// invalid field.
const (
	CodeAccountNotAllowed  = "account_not_allowed"
	CodeAmountNotPositive  = "amount_not_positive"
	CodeAmountTooLarge     = "amount_too_large"
	CodeAPIKeyInvalid      = "api_key_invalid"
	CodeBodyTooLarge       = "body_too_large"
	CodeCredentialsMissing = "credentials_missing"
	CodeCurrencyAmbiguous  = "currency_ambiguous"
	CodeCurrencyUnknown    = "currency_unknown"
	CodeHistoryDiffers     = "history_differs"
	CodeNotApplied         = "not_applied"
	CodeOperationInvalid   = "operation_invalid"
	CodeOtherLedger        = "other_ledger"
	CodeRightsChanged      = "rights_changed"
	CodeRoleMissing        = "role_missing"
	CodeTokenRefused       = "token_refused"
	CodeTransactionUnknown = "transaction_unknown"
)
