package syncpay

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Receipt is a request that is in the signed log, and what the ledger did with it.
type Receipt struct {
	Sequence uint64
	// TransactionID is empty if no client sent the event.
	TransactionID string
	Signers       []string
	// Outcome is "applied", "duplicate" or the code of the rejection. It is empty if the receipt does
	// not prove it: it is from before feature level 5.
	Outcome string
	Steps   []Step
	// Text is the receipt, to keep.
	Text string
}

// TrustPolicy reads the public keys whose signatures count. Save them when you trust the nodes.
func (c *Client) TrustPolicy(ctx context.Context) (string, error) {
	return c.textHaving(ctx, "/v1/trust-policy", "\nquorum ")
}

// Receipt fetches the proof that an operation was applied, and verifies it under a trust policy.
func (c *Client) Receipt(ctx context.Context, id, policy string) (Receipt, error) {
	return c.receipt(ctx, "/v1/payments/"+segment(id)+"/receipt", id, policy, VerifyReceipt)
}

// Outcome is [Client.Receipt] for an operation that may have been rejected.
func (c *Client) Outcome(ctx context.Context, id, policy string) (Receipt, error) {
	return c.receipt(ctx, "/v1/receipts/"+segment(id), id, policy, VerifyOutcome)
}

func (c *Client) receipt(
	ctx context.Context, path, id, policy string, verify func(text, policy string) (Receipt, error),
) (Receipt, error) {
	text, err := c.textHaving(ctx, path, "\n— ")
	if err != nil {
		return Receipt{}, err
	}
	receipt, err := verify(text, policy)
	if err == nil && receipt.TransactionID != id {
		return Receipt{}, fmt.Errorf("%w: it is of another operation", ErrUnproven)
	}
	return receipt, err
}

// VerifyReceipt verifies a receipt with nothing but the public keys of a trust policy. It also fails
// if the receipt proves that the request was not applied.
func VerifyReceipt(text, policy string) (Receipt, error) {
	receipt, err := VerifyOutcome(text, policy)
	if receipt.Outcome != "" && receipt.Outcome != "applied" {
		return Receipt{}, fmt.Errorf("%w: the request was not applied (%s)", ErrUnproven, receipt.Outcome)
	}
	return receipt, err
}

// VerifyOutcome is [VerifyReceipt] for a receipt with any outcome.
func VerifyOutcome(text, policy string) (Receipt, error) {
	receipt := Receipt{Text: text}
	if err := receipt.verify(strings.TrimPrefix(policy, "\ufeff")); err != nil {
		return Receipt{}, fmt.Errorf("%w: %w", ErrUnproven, err)
	}
	return receipt, nil
}

// verify follows C2SP tlog-proof.
func (r *Receipt) verify(policy string) (err error) {
	text := strings.TrimSpace(strings.ReplaceAll(strings.TrimPrefix(r.Text, "\ufeff"), "\r\n", "\n"))
	var parts [][]string
	for part := range strings.SplitSeq(text, "\n\n") {
		parts = append(parts, strings.Split(part, "\n"))
	}
	if len(parts) != 3 || len(parts[0]) < 3 || len(parts[1]) < 3 || parts[0][0] != "c2sp.org/tlog-proof@v1" {
		return errors.New("it is not a receipt")
	}
	proof, checkpoint, signatures := parts[0], parts[1], parts[2]
	if r.Signers, err = signersOf(checkpoint, signatures, policy); err != nil {
		return err
	}
	record := decoded(strings.TrimPrefix(proof[1], "extra "))
	index, ofIndex := strconv.ParseUint(strings.TrimPrefix(proof[2], "index "), 10, 64)
	size, ofSize := strconv.ParseUint(checkpoint[1], 10, 64)
	var path [][]byte
	for _, line := range proof[3:] {
		path = append(path, decoded(line))
	}
	if ofIndex != nil || ofSize != nil || !isIncluded(record, index, size, path, checkpoint[2]) {
		return errors.New("the event is not in the signed tree")
	}
	fields := cursor{rest: record}
	id, plain := fields.request()
	if fields.isShort {
		return errors.New("its record is malformed")
	}
	r.Sequence, r.TransactionID = index+1, id
	for _, line := range checkpoint[3:] {
		if tree, isHead := strings.CutPrefix(line, "outcomes "); isHead && id != "" {
			return r.readOutcome(record, plain, tree, signatures[len(signatures)-1])
		}
	}
	return nil
}

// readOutcome follows OutcomeTree.md. tree has the size and the root.
func (r *Receipt) readOutcome(record []byte, plain *Step, tree, line string) error {
	hidden := errors.New("its outcome was removed or changed, so it may hide a rejection")
	sizeText, root, _ := strings.Cut(tree, " ")
	size, err := strconv.ParseUint(sizeText, 10, 64)
	blob, isOutcome := strings.CutPrefix(line, "— syncpay/outcome ")
	proof := cursor{rest: decoded(blob)}
	if err != nil || !isOutcome || string(proof.take(4)) != "out1" {
		return hidden
	}
	// The leaves of this event would be from first to before end.
	first, end, own := uint64(0), size, []byte(nil)
	for range proof.number(1) {
		index, leaf := proof.number(8), proof.take(40)
		path := make([][]byte, proof.number(1))
		for place := range path {
			path[place] = proof.take(32)
		}
		if !isIncluded(leaf, index, size, path, root) {
			return hidden
		}
		switch event := binary.LittleEndian.Uint64(leaf); {
		case event < r.Sequence:
			first = max(first, index+1)
		case event > r.Sequence:
			end = min(end, index)
		default:
			own = leaf[8:]
		}
	}
	switch {
	// A plain payment that was applied has no leaf.
	case len(proof.rest) == 0 && first == end && plain != nil:
		r.Outcome, r.Steps = "applied", []Step{*plain}
	case bytes.Equal(own, hash([]byte("syncpay outcome 1"), record, proof.rest)):
		r.Outcome, r.Steps = proof.statement()
	default:
		return hidden
	}
	if proof.isShort {
		return hidden
	}
	return nil
}
