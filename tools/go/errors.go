package syncpay

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ErrNotFound matches the [RefusedError] for an account, a hold or an operation that is unknown.
var ErrNotFound = errors.New("syncpay: not found")

// ErrUnproven matches the error for a receipt that does not prove its operation.
var ErrUnproven = errors.New("syncpay: the receipt proves nothing")

// RejectedError says that the ledger has logged and rejected the operation. Its id stays rejected.
type RejectedError struct {
	// Code is the reason, such as "insufficient_funds".
	Code  string
	Event Event
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("syncpay: rejected: %s (%s)", e.Event.Message, e.Code)
}

// RefusedError says that a node has refused the request, and logged nothing: it is wrong, or not
// allowed.
type RefusedError struct {
	Status  int    `json:"http_status"`
	Code    string `json:"code"`
	Message string `json:"error"`
	// Field is the one that is wrong, if the node names it.
	Field string `json:"field"`
	// Currencies are those of an account that lacks the one that was asked for.
	Currencies []string `json:"currencies"`
}

func (e *RefusedError) Error() string { return "syncpay: " + e.sentence() }

func (e *RefusedError) sentence() string { return fmt.Sprintf("%s (%s)", e.Message, e.Code) }

// Is supports errors.Is(err, [ErrNotFound]).
func (e *RefusedError) Is(target error) bool {
	isAbsent := e.Code == CodeUnknownAccount || e.Code == CodeHoldUnknown || e.Code == CodeTransactionUnknown
	return target == ErrNotFound && isAbsent
}

// InDoubtError says that the call has ended, and the operation may have been applied. Send it again
// with the same id.
type InDoubtError struct {
	TransactionID string
	cause         string
	wrapped       error
}

func (e *InDoubtError) Error() string {
	return fmt.Sprintf("syncpay: %s may or may not have been applied: %s", e.TransactionID, e.cause)
}

// Unwrap returns the causes, as [UnavailableError.Unwrap] does. It never returns a
// [RefusedError] or an [UnavailableError], which would claim that nothing was logged.
func (e *InDoubtError) Unwrap() error { return e.wrapped }

// UnavailableError says that the time is up or the context has ended, and that this call has changed
// nothing.
type UnavailableError struct {
	causes  string
	wrapped error
}

// unavailable takes the last failure at each node, and the error of the caller's context.
func unavailable(failures map[string]*reply, ended error) error {
	var lines []string
	var causes []error
	for _, node := range slices.Sorted(maps.Keys(failures)) {
		lines = append(lines, node+": "+failures[node].cause)
		// A function for keys may use a client too, whose errors say nothing of this call.
		if err := failures[node].err; err != nil && refusal(err) == nil && !errors.As(err, new(*UnavailableError)) {
			causes = append(causes, err)
		}
	}
	if ended != nil {
		lines, causes = append(lines, ended.Error()), append(causes, ended)
	}
	wrapped := errors.Join(causes...)
	if len(causes) == 1 {
		wrapped = causes[0]
	}
	return &UnavailableError{causes: strings.Join(lines, "; "), wrapped: wrapped}
}

func (e *UnavailableError) Error() string { return "syncpay: no node has responded: " + e.causes }

// Unwrap returns the causes for [errors.Is] and [errors.As]: the last error of the network or of
// KeyFunc at each node, and the error of the context if that has ended the call.
func (e *UnavailableError) Unwrap() error { return e.wrapped }
