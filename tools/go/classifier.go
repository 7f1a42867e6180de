package syncpay

import (
	"net/http"
	"slices"
)

// This file decides what a failed try proves about an operation. It is "not made" only if no try
// can have reached a node, or if a node itself says so for every try. Everything else is in doubt.

// leavesDoubt reports whether a try may have made an operation in spite of a node's own error.
func (e *RefusedError) leavesDoubt() bool {
	isBusy := e.Status == http.StatusServiceUnavailable || e.Status == http.StatusInsufficientStorage
	return e.Status/100 != 4 && !isBusy || e.Code == "outcome_unknown"
}

// isTransient reports whether the same request may succeed later or at another node.
func (e *RefusedError) isTransient() bool {
	later := []int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}
	return e.Status/100 != 4 || slices.Contains(later, e.Status) || e.Code == CodeOtherLedger
}

// endsDoubt reports whether a node's refusal holds for earlier tries too. Others speak only for
// their own.
func (e *RefusedError) endsDoubt() bool { return e.Code == CodeTransactionIDReused }

// mayDependOnContents reports whether a node or a gateway may refuse a whole request with this status
// because of one operation in it.
func mayDependOnContents(status int) bool {
	general := []int{http.StatusRequestTimeout, http.StatusMisdirectedRequest, http.StatusTooEarly, http.StatusTooManyRequests}
	return status/100 == 4 && !slices.Contains(general, status)
}
