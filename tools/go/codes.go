package syncpay

// CodeApplied is the Code of an [Event] that was applied.
const CodeApplied = "applied"

// The codes of the ledger's rules, as in a [RejectedError]. A node that can tell before it logs the
// operation gives some of them in a [RefusedError]. Later versions add codes.
const (
	CodeTransactionIDReused      = "transaction_id_reused"
	CodeBalanceOverflow          = "balance_overflow"
	CodeSameAccount              = "same_account"
	CodeCurrencyExponentMismatch = "currency_exponent_mismatch"
	CodeAccountsFull             = "accounts_full"
	CodeInsufficientFunds        = "insufficient_funds"
	CodeUnknownAccount           = "unknown_account"
	CodeAccountFrozen            = "account_frozen"
	CodeAccountClosed            = "account_closed"
	CodeAboveCeiling             = "above_ceiling"
	CodeAccountExists            = "account_exists"
	CodeVersionDiffers           = "version_differs"
	CodeBalanceNotZero           = "balance_not_zero"
	CodeCurrencyExists           = "currency_exists"
	CodeHoldUnknown              = "hold_unknown"
	CodeHoldCaptured             = "hold_captured"
	CodeHoldVoided               = "hold_voided"
	CodeHoldExpired              = "hold_expired"
	CodeAmountTooPrecise         = "amount_too_precise"
	CodeAboveHold                = "above_hold"
	CodePaymentUnknown           = "payment_unknown"
	CodeAboveRefundable          = "above_refundable"
	CodeHoldsFull                = "holds_full"
	CodeHoldsOpen                = "holds_open"
	CodeCheckFailed              = "check_failed"
	CodeCurrenciesFull           = "currencies_full"
	CodePeriodClosed             = "period_closed"
	CodePeriodNotOver            = "period_not_over"
	CodeZoneDiffers              = "zone_differs"
	CodePeriodChanged            = "period_changed"
	CodeBelowCaptured            = "below_captured"
)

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
