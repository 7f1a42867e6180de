package syncpay

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"slices"
)

// Step is what an applied operation did to two accounts.
type Step struct {
	Type, Sender, Receiver string
	// Amount is what it moved, reserved or released.
	Amount   Amount
	Currency string
}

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
	if recordKinds[kind] == "" {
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
	number := c.take(4)[0]
	if code = outcomeCodes[number]; code == "" {
		code = fmt.Sprint("code ", number)
	}
	for len(c.rest) > 0 {
		first := c.take(2)[0]
		if int(first&127) >= len(postingTypes) {
			c.isShort = true
			break
		}
		step, size := Step{Type: postingTypes[first&127]}, uint64(8)<<(first>>7)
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
