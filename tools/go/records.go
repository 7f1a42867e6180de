package syncpay

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"slices"
	"strings"
)

// Step is what an applied operation did to two accounts.
type Step struct {
	Type, Sender, Receiver string
	// Amount is what it moved, reserved or released.
	Amount   Amount
	Currency string
}

// rejections has the codes from number 16 on.
var rejections = strings.Fields(`transaction_id_reused balance_overflow same_account
	currency_exponent_mismatch accounts_full insufficient_funds unknown_account account_frozen
	account_closed above_ceiling account_exists version_differs balance_not_zero currency_exists
	hold_unknown hold_captured hold_voided hold_expired amount_too_precise above_hold payment_unknown
	above_refundable holds_full holds_open check_failed currencies_full period_closed period_not_over
	zone_differs period_changed below_captured`)

var stepTypes = []string{"payment", "hold", "capture", "void", "expiry", "refund", "adjust_hold"}

// cursor reads fields one after the other. After the end it gives zeros.
type cursor struct {
	rest    []byte
	isShort bool
}

func (c *cursor) take(count uint64) []byte {
	if count > uint64(len(c.rest)) {
		c.rest, c.isShort = nil, true
		return make([]byte, min(count, 64))
	}
	taken := c.rest[:count]
	c.rest = c.rest[count:]
	return taken
}

// number reads up to eight bytes, the least significant first.
func (c *cursor) number(count uint64) uint64 {
	var all [8]byte
	copy(all[:], c.take(count))
	return binary.LittleEndian.Uint64(all[:])
}

func (c *cursor) varint() uint64 {
	value, count := binary.Uvarint(c.rest)
	c.isShort = c.isShort || count <= 0
	c.take(uint64(max(count, 0)))
	return value
}

func (c *cursor) reversed(count uint64) []byte {
	taken := slices.Clone(c.take(count))
	slices.Reverse(taken)
	return taken
}

func (c *cursor) signed(count uint64) *big.Int {
	taken := c.reversed(count)
	value := new(big.Int).SetBytes(taken)
	if taken[0] >= 128 {
		value.Sub(value, new(big.Int).Lsh(big.NewInt(1), uint(8*count)))
	}
	return value
}

// request reads the id of a client's record, and what a plain payment asks for (Ledger.md).
func (c *cursor) request() (id string, plain *Step) {
	head := c.take(6)
	kind, flags, clock := head[3], head[4], head[5]
	if kind != 1 && kind != 4 && kind != 23 && kind != 24 && (kind < 12 || kind > 19) {
		return "", nil
	}
	c.varint()
	c.varint()
	c.take(8)
	for range 4 + clock>>4&1 {
		c.varint()
	}
	if kind == 1 {
		amount := FromBigMinorUnits(new(big.Int).SetUint64(c.varint()), flags>>2&7)
		plain = &Step{Type: "payment", Amount: amount, Currency: string(c.take(3))}
	}
	if flags&1 != 0 {
		id = string(c.take(c.number(1)))
	} else {
		id = compactID(c.take(16))
	}
	if plain != nil {
		plain.Sender = string(c.take(c.varint()))
		plain.Receiver = string(c.take(c.varint()))
	}
	return id, plain
}

// statement reads the code of an outcome, and its steps (OutcomeTree.md).
func (c *cursor) statement() (code string, steps []Step) {
	switch number := int(c.take(4)[0]); {
	case number == 1:
		code = "applied"
	case number == 2:
		code = "duplicate"
	case number >= 16 && number-16 < len(rejections):
		code = rejections[number-16]
	default:
		code = fmt.Sprint("code ", number)
	}
	for len(c.rest) > 0 {
		first := c.take(2)[0]
		if int(first&127) >= len(stepTypes) {
			c.isShort = true
			break
		}
		step, size := Step{Type: stepTypes[first&127]}, uint64(8)<<(first>>7)
		units, held, decimals := c.signed(size), c.signed(size), c.take(1)[0]
		if first >= 128 {
			step.Currency = string(c.take(c.number(1)))
		} else {
			step.Currency = string(c.reversed(3))
		}
		step.Sender = string(c.take(c.number(2)))
		step.Receiver = string(c.take(c.number(2)))
		if step.Type == "hold" || step.Type == "void" || step.Type == "expiry" {
			units.Abs(held)
		}
		step.Amount = FromBigMinorUnits(units, decimals)
		steps = append(steps, step)
	}
	return code, steps
}
