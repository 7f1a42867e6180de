package syncpay

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// The kinds of keys (C2SP signed-note).
const logKey, witnessKey = 1, 4

// plainMark begins the line of a witness that has signed only the first three lines.
const plainMark = "— syncpay/plain/"

func hash(parts ...[]byte) []byte {
	sum := sha256.Sum256(slices.Concat(parts...))
	return sum[:]
}

// decoded returns nil for text that is not base 64.
func decoded(text string) []byte {
	raw, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil {
		return nil
	}
	return raw
}

// treeRoot computes the root of a tree of size leaves by its definition (RFC 9162, 2.1.3.1). It is
// nil if the path has the wrong form.
func treeRoot(leaf []byte, index, size uint64, path [][]byte) []byte {
	if index >= size || (size == 1) != (len(path) == 0) {
		return nil
	}
	if size == 1 {
		return hash([]byte{0}, leaf)
	}
	left, sibling, rest := uint64(1)<<(bits.Len64(size-1)-1), path[len(path)-1], path[:len(path)-1]
	var pair [2][]byte
	if index < left {
		pair = [2][]byte{treeRoot(leaf, index, left, rest), sibling}
	} else {
		pair = [2][]byte{sibling, treeRoot(leaf, index-left, size-left, rest)}
	}
	if len(pair[0]) != sha256.Size || len(pair[1]) != sha256.Size {
		return nil
	}
	return hash([]byte{1}, pair[0], pair[1])
}

func isIncluded(leaf []byte, index, size uint64, path [][]byte, root string) bool {
	found := treeRoot(leaf, index, size, path)
	return found != nil && bytes.Equal(found, decoded(root))
}

// hasSigned looks for the signature of a key of a policy. A false one with its id is an error.
func hasSigned(key, body string, signatures []string) (bool, error) {
	parts := strings.SplitN(key, "+", 3)
	raw := decoded(parts[len(parts)-1])
	if len(parts) != 3 || len(raw) == 0 {
		return false, errors.New("the policy has a malformed key")
	}
	if raw[0] != logKey && raw[0] != witnessKey || len(raw) != 1+ed25519.PublicKeySize {
		return false, nil
	}
	id := hash([]byte(parts[0]+"\n"), raw)[:4]
	for _, line := range signatures {
		blob, isOwn := strings.CutPrefix(line, "— "+parts[0]+" ")
		signature, hasID := bytes.CutPrefix(decoded(blob), id)
		if !isOwn || !hasID {
			continue
		}
		if raw[0] == witnessKey {
			seconds := cursor{rest: signature}
			body = fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(seconds.take(8)), body)
			signature = seconds.rest
		}
		if !ed25519.Verify(raw[1:], []byte(body), signature) {
			return false, fmt.Errorf("the signature of %s is false", parts[0])
		}
		return true, nil
	}
	return false, nil
}

// signersOf returns the witnesses that have signed a checkpoint, if they satisfy a policy (C2SP
// tlog-policy).
func signersOf(checkpoint, signatures []string, policy string) (signers []string, err error) {
	body, head := strings.Join(checkpoint, "\n")+"\n", strings.Join(checkpoint[:3], "\n")+"\n"
	var plain []string
	for _, line := range signatures {
		if rest, isPlain := strings.CutPrefix(line, plainMark); isPlain {
			plain = append(plain, "— "+rest)
		}
	}
	satisfied, hasLog, quorum := map[string]bool{"none": true}, false, ""
	for line := range strings.Lines(policy) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0][0] == '#':
		case words[0] == "log" && len(words) > 1:
			if !hasLog && strings.HasPrefix(words[1], checkpoint[0]+"+") {
				hasLog, err = hasSigned(words[1], body, signatures)
			}
		case words[0] == "witness" && len(words) > 2:
			if satisfied[words[1]], err = hasSigned(words[2], body, signatures); !satisfied[words[1]] && err == nil {
				satisfied[words[1]], err = hasSigned(words[2], head, plain)
			}
			if satisfied[words[1]] {
				signers = append(signers, words[1])
			}
		case words[0] == "group" && len(words) > 3:
			satisfied[words[1]], err = isMet(words[2], words[3:], satisfied)
		case words[0] == "quorum" && len(words) > 1:
			quorum = words[1]
		default:
			err = errors.New("the policy has an unknown line")
		}
		if err != nil {
			return nil, err
		}
	}
	if !hasLog || !satisfied[quorum] {
		return nil, errors.New("it lacks signatures that the policy requires")
	}
	return signers, nil
}

func isMet(threshold string, names []string, satisfied map[string]bool) (bool, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	needed, isWord := map[string]int{"all": len(names), "any": 1}[threshold]
	if !isWord {
		needed, _ = strconv.Atoi(threshold)
	}
	if needed < 1 {
		return false, errors.New("the policy has a malformed group")
	}
	return len(slices.DeleteFunc(names, func(name string) bool { return !satisfied[name] })) >= needed, nil
}
