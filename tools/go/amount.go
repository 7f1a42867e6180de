package syncpay

import (
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// Amount is an exact amount in whole units, such as "40.00". In a request, an empty one is absent,
// and a [Capture] or a [Refund] refuses that.
type Amount string

const (
	// All is the amount of a balancing payment or hold that moves as much as it can.
	All Amount = "all"
	// Rest is the amount of a member that asks for what earlier ones left of its group's Total.
	Rest Amount = "rest"
	// Remaining is the amount of a [Capture] or a [Refund] that takes all that remains.
	Remaining Amount = "remaining"
	// Unlimited is the floor of an account that may go below zero without a limit.
	Unlimited Amount = "unlimited"
	// NoLimit makes [ChangeAccount] remove a floor, a ceiling or a spending limit.
	NoLimit Amount = "none"
)

var decimal = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)

// FromMinorUnits makes "40.50" of 4050 with 2 decimals.
func FromMinorUnits(units int64, decimals uint8) Amount {
	return FromBigMinorUnits(big.NewInt(units), decimals)
}

// FromBigMinorUnits is [FromMinorUnits] for amounts of any size.
func FromBigMinorUnits(units *big.Int, decimals uint8) Amount {
	return Amount(new(big.Rat).SetFrac(units, scale(decimals)).FloatString(int(decimals)))
}

// MinorUnits makes 4050 of "40.5" with 2 decimals. It fails rather than round.
func (a Amount) MinorUnits(decimals uint8) (*big.Int, error) {
	if decimal.MatchString(string(a)) {
		whole, fraction, _ := strings.Cut(string(a), ".")
		fraction = strings.TrimRight(fraction, "0")
		if missing := int(decimals) - len(fraction); missing >= 0 {
			units, _ := new(big.Int).SetString(whole+fraction+strings.Repeat("0", missing), 10)
			return units, nil
		}
	}
	return nil, fmt.Errorf("syncpay: %q is no amount with %d decimals", a, decimals)
}

func scale(decimals uint8) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
}

// MarshalJSON writes a string, or null for [NoLimit].
func (a Amount) MarshalJSON() ([]byte, error) {
	if a == NoLimit {
		return []byte("null"), nil
	}
	return json.Marshal(string(a))
}

// UnmarshalJSON refuses text that is no amount.
func (a *Amount) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, (*string)(a)); err != nil {
		return err
	}
	if *a == "" || a.isValid() {
		return nil
	}
	return fmt.Errorf("syncpay: %q is no amount", *a)
}

func (a Amount) isValid() bool {
	return decimal.MatchString(string(a)) || a == All || a == Unlimited
}
