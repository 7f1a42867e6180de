package syncpay

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Operation is a request with its id. It never changes, so sending it again is always safe.
type Operation struct {
	id     string
	kind   string
	fields map[string]json.RawMessage
	err    error
}

// New gives a request a new id, a ULID. What is wrong with the request, sending reports.
func New(request Request) Operation {
	var bits [16]byte
	binary.BigEndian.PutUint64(bits[:], uint64(time.Now().UnixMilli())<<16)
	_, _ = rand.Read(bits[6:]) // It never fails.
	return WithID(compactID(bits[:]), request)
}

// WithID gives a request an id that the application can derive again after its own crash.
func WithID(id string, request Request) Operation {
	fields, err := fieldsOf(request)
	return operationOf(id, fields, err)
}

func operationOf(id string, fields map[string]json.RawMessage, err error) Operation {
	operation := Operation{id: id, fields: fields, err: err}
	if err == nil && (json.Unmarshal(fields["type"], &operation.kind) != nil || operation.kind == "") {
		operation.err = errors.New("an operation needs a type")
	}
	// A node would take a null for a condition that is absent.
	if string(fields["amount"]) == "null" || string(fields["expected_amount"]) == "null" {
		operation.err = errors.New("NoLimit is no amount")
	}
	return operation
}

// ID is the transaction id.
func (o Operation) ID() string { return o.id }

// MarshalJSON writes it as an item of POST /v1/operations.
func (o Operation) MarshalJSON() ([]byte, error) {
	if o.err != nil {
		return nil, o.err
	}
	// A node makes a new id for each request without one, so a retry would pay again.
	if strings.TrimSpace(o.id) == "" {
		return nil, errors.New("an id must not be empty")
	}
	if !utf8.ValidString(o.id) {
		return nil, errNotUTF8
	}
	fields := maps.Clone(o.fields)
	fields["transaction_id"], _ = json.Marshal(o.id)
	return json.Marshal(fields)
}

// UnmarshalJSON reads what MarshalJSON has written, so an application can store an operation.
func (o *Operation) UnmarshalJSON(data []byte) error {
	if !utf8.Valid(data) {
		return errNotUTF8
	}
	var fields map[string]json.RawMessage
	var id string
	if json.Unmarshal(data, &fields) != nil || json.Unmarshal(fields["transaction_id"], &id) != nil {
		return errors.New("syncpay: an operation is an object with a transaction_id")
	}
	*o = operationOf(id, fields, nil)
	return o.err
}

func compactID(bits []byte) string {
	const letters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
	number, id := new(big.Int).SetBytes(bits), []byte("txn_")
	for shift := 125; shift >= 0; shift -= 5 {
		id = append(id, letters[new(big.Int).Rsh(number, uint(shift)).Uint64()&31])
	}
	return string(id)
}

var errNotUTF8 = errors.New("a text is not UTF-8")

// isUTF8 checks the texts of a request, without the members of a group. The JSON encoder would
// replace invalid bytes, so two names could become equal.
func isUTF8(value reflect.Value) bool {
	isValid := true
	switch value.Kind() {
	case reflect.String:
		isValid = utf8.ValidString(value.String())
	case reflect.Struct:
		for place := range value.NumField() {
			isValid = isValid && isUTF8(value.Field(place))
		}
	case reflect.Map:
		for key, item := range value.Seq2() {
			isValid = isValid && isUTF8(key) && isUTF8(item)
		}
	}
	return isValid
}

// requested returns the limit without the fields that only an account has.
func (l SpendingLimit) requested() SpendingLimit {
	return SpendingLimit{Amount: l.Amount, Per: l.Per, RestoreReleased: l.RestoreReleased}
}

// addLimits writes the spending limits of an account into a request.
func addLimits(fields map[string]json.RawMessage, one *SpendingLimit, all []SpendingLimit) (err error) {
	switch {
	case one == nil:
	case one.Amount == NoLimit:
		fields["spending_limit"] = []byte("null")
	default:
		fields["spending_limit"], err = json.Marshal(one.requested())
	}
	if all == nil || err != nil {
		return err
	}
	list := make([]SpendingLimit, len(all))
	for place, limit := range all {
		list[place] = limit.requested()
	}
	fields["spending_limits"], err = json.Marshal(list)
	return err
}

// settlePart leaves the amount [Remaining] out of a request. An empty amount is what a forgotten
// field or a failed look-up gives, so it must not move everything.
func settlePart(fields map[string]json.RawMessage, amount Amount) error {
	if amount == "" {
		return errors.New("the amount is empty; use Remaining for all that remains")
	}
	if amount == Remaining {
		delete(fields, "amount")
	}
	return nil
}

func fieldsOf(request Request) (map[string]json.RawMessage, error) {
	if !reflect.Indirect(reflect.ValueOf(request)).IsValid() {
		return nil, errors.New("a request is nil")
	}
	kind, request := request.own()
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	if !isUTF8(reflect.ValueOf(request)) {
		return nil, errNotUTF8
	}
	fields := map[string]json.RawMessage{"type": fmt.Appendf(nil, "%q", kind)}
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	if err := operationOf("", fields, nil).err; err != nil {
		return nil, err
	}
	switch own := request.(type) {
	case Capture:
		if own.KeepOpen {
			delete(fields, "keep_open")
			fields["final"] = []byte("false")
		}
		err = settlePart(fields, own.Amount)
	case Refund:
		err = settlePart(fields, own.Amount)
	case OpenAccount:
		err = addLimits(fields, own.SpendingLimit, own.SpendingLimits)
	case ChangeAccount:
		err = addLimits(fields, own.SpendingLimit, own.SpendingLimits)
	case Group:
		members := make([]map[string]json.RawMessage, len(own.Members))
		for place, member := range own.Members {
			if members[place], err = fieldsOf(member); err != nil {
				return nil, err
			}
		}
		fields["operations"], err = json.Marshal(members)
	}
	return fields, err
}

// Share is the weight of one receiver in [Split].
type Share struct {
	Receiver string
	Weight   Amount
}

// Split divides a payment by shares into members of a group, which add up to it exactly.
//
// decimals are those of the currency. Each receiver gets its share, rounded down to a minor unit.
// The units that are left go to those that lost most by that, and among equals to the earlier ones.
// A part may be 0.
func Split(whole Payment, decimals uint8, shares ...Share) ([]Request, error) {
	if whole.ValueDate != "" {
		return nil, errors.New("syncpay: set the value date on the group, and not on its legs")
	}
	units, err := whole.Amount.MinorUnits(decimals)
	if err != nil {
		return nil, err
	}
	weights, total, isNegative := make([]*big.Int, len(shares)), new(big.Int), units.Sign() < 0
	for place, share := range shares {
		if weights[place], err = share.Weight.MinorUnits(18); err != nil {
			return nil, err
		}
		total.Add(total, weights[place])
		isNegative = isNegative || weights[place].Sign() < 0
	}
	if isNegative || total.Sign() == 0 {
		return nil, errors.New("syncpay: the amount and the shares must be 0 or more, and one share must be more")
	}
	parts, lost := make([]*big.Int, len(shares)), make([]*big.Int, len(shares))
	order, left := make([]int, len(shares)), new(big.Int).Set(units)
	for place, weight := range weights {
		parts[place], lost[place] = new(big.Int).QuoRem(new(big.Int).Mul(units, weight), total, new(big.Int))
		order[place] = place
		left.Sub(left, parts[place])
	}
	slices.SortStableFunc(order, func(one, other int) int { return lost[other].Cmp(lost[one]) })
	for _, place := range order[:left.Int64()] {
		parts[place].Add(parts[place], big.NewInt(1))
	}
	members := make([]Request, len(shares))
	for place, share := range shares {
		whole.Receiver, whole.Amount = share.Receiver, FromBigMinorUnits(parts[place], decimals)
		members[place] = whole
	}
	return members, nil
}
