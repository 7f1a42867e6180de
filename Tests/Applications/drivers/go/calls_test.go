// Every call of the Go client, on a new node. test_languages.py runs it.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	s "syncpay.local/syncpay"
)

const ann = "wallets/ann é+%"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func all[T any](items iter.Seq2[T, error]) (found []T) {
	for item, err := range items {
		found = append(found, must(item, err))
	}
	return found
}

func same(t *testing.T, want string, got ...any) {
	t.Helper()
	if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
}

func connect(transport http.RoundTripper) *s.Client {
	return must(s.NewClient(s.Config{Nodes: []string{os.Getenv("NODE_URL")}, Transport: transport}))
}

func pay(sender, receiver string, amount s.Amount) s.Payment {
	return s.Payment{Sender: sender, Receiver: receiver, Amount: amount, Currency: "EUR"}
}

func TestAmountsStayExact(t *testing.T) {
	same(t, "-1234000000000000000001 -0.05", must(s.Amount("-1234.000000000000000001").MinorUnits(18)), s.FromMinorUnits(-5, 2))
	for _, amount := range []s.Amount{"0.001", "NaN", "1e3", ""} {
		if _, err := amount.MinorUnits(2); err == nil {
			t.Error(amount)
		}
	}
	shares := []s.Share{{Receiver: "a", Weight: "1"}, {Receiver: "b", Weight: "1.0"}, {Receiver: "c", Weight: "4"}}
	parts := must(s.Split(pay("x", "", "0.10"), 2, shares...))
	same(t, "0.02 0.02 0.06", parts[0].(s.Payment).Amount, parts[1].(s.Payment).Amount, parts[2].(s.Payment).Amount)
	for _, result := range connect(nil).SendAll(
		t.Context(), s.Operation{}, s.WithID(" ", pay("a", "b", "1")), s.New(nil), s.New(pay("a\xff", "b", "1")),
		s.New(s.Refund{Payment: "p"}), s.New(s.Group{Members: []s.Request{s.Capture{Hold: "h"}}}),
		s.New(s.Refund{Payment: "p", Amount: s.NoLimit}), s.New(s.Group{Members: []s.Request{(*s.Hold)(nil)}}),
		s.New(s.Group{Members: []s.Request{s.Void{Hold: "h", Metadata: s.Metadata{"\xfc": "a"}}}}),
		s.WithID("\xfc", pay("a", "b", "1")),
	) {
		same(t, "refused:operation_invalid", word(result.Event, result.Err))
	}
}

func TestEveryTypeIsAppliedAndRead(t *testing.T) {
	ctx, client, topUp := t.Context(), connect(nil), pay("bank", ann, "100")
	topUp.ValueDate = "2020-01-02"
	results := client.SendAll(
		ctx,
		s.New(s.OpenAccount{Account: ann, Currency: "EUR", Floor: "0", Ceiling: "500", Metadata: s.Metadata{"tier": "a b"}}),
		s.New(s.DefineCurrency{Currency: "WEI", Decimals: 18}),
		s.WithID("top-up", topUp),
		s.WithID("h", s.Hold{Sender: ann, Receiver: "shop", Amount: "40", Currency: "EUR", TimeoutSeconds: 900}),
		s.WithID("c", &s.Capture{Hold: "h", Amount: "5.50", KeepOpen: true, Reference: "a+b"}),
		s.New(s.Refund{Payment: "c", Amount: "1"}),
		s.New(s.Group{Members: []s.Request{s.Check{Account: ann, Currency: "EUR", BalanceMin: "1"}, pay(ann, "shop", "1")}}),
		s.New(s.ChangeAccount{Account: ann, Currency: "EUR", Ceiling: s.NoLimit}),
		s.New(s.ClosePeriod{Through: "2020-01-31"}),
		s.WithID("wide", s.Payment{Sender: "bank", Receiver: "chain", Currency: "WEI", Amount: "19.000000000000000001"}),
	)
	for _, result := range results {
		must(result.Event, result.Err)
	}
	account := must(client.Account(ctx, ann, ""))
	same(t, "94.50 60.00 true", account.Balance, account.Available, account.Ceiling == "")
	same(t, "34.50 1", must(client.Hold(ctx, "h")).Remaining, len(all(client.Holds(ctx, ann, "EUR"))))
	same(t, "45.00", must(client.Send(ctx, s.New(s.AdjustHold{Hold: "h", Amount: "45"}))).Amount)
	same(t, "true", must(client.DryRun(ctx, s.New(s.Capture{Hold: "h", Amount: "999", Force: true}))).Force)
	same(t, "0", len(all(client.Operations(ctx, s.Search{OnlyForced: true}))))
	same(t, "void", must(client.Send(ctx, s.New(s.Void{Hold: "h"}))).Type)
	_, err := client.HoldOfGroup(ctx, "none", 1)
	same(t, "true", errors.Is(err, s.ErrNotFound))
	same(t, "insufficient_funds", must(client.DryRun(ctx, s.New(pay(ann, "shop", "999")))).Code)
	same(t, "rejected:insufficient_funds", word(client.Send(ctx, s.WithID("no", pay(ann, "shop", "999")))))
	same(t, "refused:same_account", word(client.DryRun(ctx, s.New(pay(ann, ann, "1")))))
	same(t, "100.00", must(client.SumsAfter(ctx, ann, "", results[2].Event.Sequence)).Balance)
	same(t, "0.00", must(client.BalanceAt(ctx, ann, "", time.Unix(0, 0))).Least)
	same(t, "100.00", must(client.BalanceOn(ctx, ann, "", "2020-01-02")))
	same(t, "100.00", must(client.StatementByDates(ctx, ann, "", "2020-01-01", "2020-02-01")).Closing.Balance)
	same(t, "0.00", must(client.Statement(ctx, ann, "", time.Unix(0, 0), time.Unix(9, 0))).Closing.Balance)
	books := must(client.TrialBalance(ctx, s.TrialBalanceQuery{From: "2020-01-01", Through: "2020-01-31", Currency: "EUR"}))
	same(t, "true 2 2020-01-31", books.Final, len(books.Rows), must(client.ClosedThrough(ctx)))
	same(t, "94.50", must(client.Totals(ctx, "wallets/"))[0].Balance)
	same(t, "true "+ann, len(must(client.Currencies(ctx))) > 100, all(client.Branches(ctx, "wallets/"))[0].Name)
	same(t, ann, all(client.Accounts(ctx, s.AccountQuery{Metadata: s.Metadata{"tier": "a b"}}))[0].Name)
	found := all(client.Operations(ctx, s.Search{Reference: "a+b", Types: []string{"capture", "void"}}))
	same(t, "1 c", len(found), found[0].TransactionID)
}

func TestListsGoInRequestsAndComeInPages(t *testing.T) {
	ctx, client, payments := t.Context(), connect(nil), make([]s.Operation, 1001)
	for place := range payments {
		payments[place] = s.New(pay("bank", "many", "1"))
	}
	results, entries := client.SendAllBrief(ctx, payments...), all(client.Entries(ctx, "many", s.EntryQuery{}))
	for place, payment := range payments {
		same(t, payment.ID()+" "+payment.ID(), results[place].Event.TransactionID, entries[place].TransactionID)
	}
	receipt := must(client.Receipt(ctx, payments[0].ID(), must(client.TrustPolicy(ctx))))
	same(t, "[{payment bank many 1.00 EUR}]", receipt.Steps)
}

func TestNoChangedReceiptProvesSomethingElse(t *testing.T) {
	ctx, client := t.Context(), connect(nil)
	policy := must(client.TrustPolicy(ctx))
	same(t, "[{capture "+ann+" shop 5.50 EUR}]", must(client.Receipt(ctx, "c", policy)).Steps)
	same(t, "[{payment bank chain 19.000000000000000001 WEI}]", must(client.Receipt(ctx, "wide", policy)).Steps)
	rejection := must(client.Outcome(ctx, "no", policy))
	same(t, "insufficient_funds", rejection.Outcome)
	texts := []string{rejection.Text, regexp.MustCompile("— syncpay/outcome .*\n").ReplaceAllString(rejection.Text, "")}
	for place := range len(rejection.Text) {
		changed := []byte(rejection.Text)
		changed[place] ^= 1
		texts = append(texts, rejection.Text[:place], string(changed))
	}
	for _, text := range texts {
		if _, err := s.VerifyReceipt(text, policy); !errors.Is(err, s.ErrUnproven) {
			t.Fatal(text)
		}
		if found, err := s.VerifyOutcome(text, policy); err == nil {
			same(t, "no insufficient_funds", found.TransactionID, found.Outcome)
		}
	}
}

type cancelling context.CancelFunc

func (cancel cancelling) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method == http.MethodPost {
		cancel()
	}
	return http.DefaultTransport.RoundTrip(request)
}

func TestAnEndedContextSaysWhetherTheOperationWasSent(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	client := connect(cancelling(cancel))
	for _, want := range []string{"in_doubt true", "unavailable true"} {
		event, err := client.Send(ctx, s.New(pay("a", "b", "1")))
		same(t, want, word(event, err), errors.Is(err, context.Canceled))
	}
}

func TestWhatIsStoredOrEmbeddedLosesNothing(t *testing.T) {
	ctx, client := t.Context(), connect(nil)
	must(client.Send(ctx, s.WithID("h2", s.Hold{Sender: "bank", Receiver: "b", Amount: "10"})))
	var shipment struct {
		s.Capture
		Parcel string
	}
	text := must(json.Marshal(s.Capture{Hold: "h2", Amount: "1", KeepOpen: true}))
	must(0, json.Unmarshal(text, &shipment))
	var stored s.Operation
	must(0, json.Unmarshal(must(json.Marshal(s.WithID("c2", shipment))), &stored))
	event := must(client.Send(ctx, stored))
	same(t, "c2 9.00", event.TransactionID, must(client.Hold(ctx, "h2")).Remaining)
	for _, text := range []string{"null", `{"type":"void"}`, `{"transaction_id":"a"}`} {
		same(t, "true", json.Unmarshal([]byte(text), &stored) != nil)
	}
	_, err := s.Split(s.Payment{Amount: "1", ValueDate: "2020-01-02"}, 2, s.Share{Weight: "1"})
	same(t, "true", err != nil)
}

// emptyOnce gives an empty answer to the first request for each path.
type emptyOnce map[string]bool

func (seen emptyOnce) RoundTrip(request *http.Request) (*http.Response, error) {
	if seen[request.URL.Path] {
		return http.DefaultTransport.RoundTrip(request)
	}
	seen[request.URL.Path] = true
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestAFeedEndsWithItsContextAndNoEmptyTextIsTaken(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	config := s.Config{Nodes: []string{os.Getenv("NODE_URL")}, Transport: emptyOnce{}, Timeout: math.MaxInt64}
	client := must(s.NewClient(config))
	same(t, "applied", must(client.Receipt(ctx, "c", must(client.TrustPolicy(ctx)))).Outcome)
	var ends []bool
	for _, err := range client.Events(ctx, s.Feed{Follow: true}) {
		ends = append(ends, errors.Is(err, context.Canceled))
		cancel()
	}
	same(t, "[false true]", ends)
}

// includes fails unless written has all that the node said.
func includes(t *testing.T, path string, said, written any) {
	switch said := said.(type) {
	case map[string]any:
		for name, value := range said {
			if other, isThere := written.(map[string]any)[name]; !isThere {
				t.Error(path, "lacks", name)
			} else if name != "time" {
				includes(t, path+"."+name, value, other)
			}
		}
	case []any:
		for place, value := range said {
			includes(t, path, value, written.([]any)[place])
		}
	default:
		same(t, fmt.Sprint(path, " ", said), path, written)
	}
}

func TestAnEventSurvivesJSON(t *testing.T) {
	types := map[string]bool{}
	for _, event := range all(connect(nil).Operations(t.Context(), s.Search{})) {
		var said, written any
		var stored s.Event
		must(0, json.Unmarshal(must(json.Marshal(event)), &stored))
		must(0, errors.Join(json.Unmarshal(event.JSON, &said), json.Unmarshal(must(json.Marshal(stored)), &written)))
		includes(t, event.Type, said, written)
		types[event.Type] = true
	}
	same(t, "11", len(types))
}

func TestAHandshakeEndsAndErrorsWrapTheirCauses(t *testing.T) {
	frozen := must(net.Listen("tcp", "127.0.0.1:0"))
	config := s.Config{Nodes: []string{"https://" + frozen.Addr().String()}, Timeout: time.Second}
	fails := func(cause error) {
		event, err := must(s.NewClient(config)).Send(t.Context(), s.New(pay("a", "b", "1")))
		same(t, "unavailable true", word(event, err), cause == nil || errors.Is(err, cause))
	}
	fails(nil)
	connection := must(frozen.Accept())
	must(0, connection.SetDeadline(time.Now().Add(time.Minute)))
	must(io.ReadAll(connection))
	must(0, frozen.Close())
	fails(syscall.ECONNREFUSED)
	config.KeyFunc = func(context.Context) (string, error) { return "", os.ErrPermission }
	fails(os.ErrPermission)
}
