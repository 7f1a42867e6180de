// Drives the Go client for test_clients.py, which describes the lines.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	s "syncpay.local/syncpay"
)

func word(event s.Event, err error) string {
	switch own := err.(type) {
	case nil:
		return map[bool]string{true: "again", false: "applied"}[event.Duplicate]
	case *s.RejectedError:
		return "rejected:" + own.Code
	case *s.RefusedError:
		return "refused:" + own.Code
	case *s.InDoubtError:
		return "in_doubt"
	case *s.UnavailableError:
		return "unavailable"
	}
	panic(err)
}

func say(err error, words ...any) {
	if errors.Is(err, s.ErrNotFound) {
		words = []any{"none"}
	} else if err != nil {
		words = []any{word(s.Event{}, err)}
	}
	fmt.Println(words...)
}

func operation(fields []string) s.Operation {
	if fields[1] == "-" {
		return s.WithID(fields[0], s.Annotate{Operation: fields[2], Metadata: s.Metadata{fields[0]: "x"}})
	}
	length, _ := strconv.Atoi(fields[3])
	return s.WithID(fields[0], s.Payment{
		Sender: fields[1], Receiver: "shop", Amount: s.Amount(fields[2]), Reference: strings.Repeat("x", length),
	})
}

func together(client *s.Client, items []string) []any {
	var calls sync.WaitGroup
	answer := make([]any, len(items))
	for place, item := range items {
		calls.Add(1)
		go func() {
			defer calls.Done()
			ctx, fields := context.Background(), strings.Split(item, ",")
			start, _ := time.ParseDuration(fields[4] + "ms")
			time.Sleep(start)
			if limit, _ := time.ParseDuration(fields[5] + "ms"); limit > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, limit)
				defer cancel()
			}
			answer[place] = word(client.Send(ctx, operation(fields)))
		}()
	}
	calls.Wait()
	return answer
}

func main() {
	timeout, _ := time.ParseDuration(os.Args[1] + "s")
	config := s.Config{Nodes: os.Args[2:], Timeout: timeout, Key: os.Getenv("KEY")}
	options := strings.Fields(os.Getenv("OPTIONS"))
	if slices.Contains(options, "key-function") {
		config.KeyFunc = func(context.Context) (string, error) { return config.Key, nil }
	}
	if slices.Contains(options, "transport") {
		config.Transport = &http.Transport{}
	}
	if isOn := slices.Contains(options, "on"); isOn || slices.Contains(options, "off") {
		config.Batching = &isOn
	}
	if authority, err := os.ReadFile(os.Getenv("AUTHORITY")); err == nil {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(authority)
	}
	client, err := s.NewClient(config)
	if err != nil {
		panic(err)
	}
	var next func() (s.Event, error, bool)
	ctx, lines := context.Background(), bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "send":
			var payments []s.Operation
			for _, one := range words[1:] {
				payments = append(payments, operation(strings.Split(one, ",")))
			}
			var answer []any
			for _, result := range client.SendAll(ctx, payments...) {
				answer = append(answer, word(result.Event, result.Err))
			}
			say(nil, answer...)
		case "together":
			say(nil, together(client, words[1:])...)
		case "close":
			client.Close()
			say(nil, runtime.NumGoroutine()-1)
		case "hurry":
			short, cancel := context.WithTimeout(ctx, time.Second)
			say(nil, word(client.Send(short, s.New(s.Payment{Sender: "ann", Receiver: "shop", Amount: "1"}))))
			cancel()
		case "movements":
			found, err := client.Movements(ctx, words[1], "", words[2], words[3])
			count := len(found.Movements)
			say(err, found.Opening, count, found.Movements[count-1].Date, found.Closing)
		case "account":
			account, err := client.Account(ctx, words[1], "")
			say(err, account.Currency, account.Balance)
		case "operation":
			event, err := client.Operation(ctx, words[1])
			say(err, event.Code)
		case "next":
			if event, err, isThere := next(); isThere {
				say(err, event.TransactionID, event.Type, event.Position)
			} else {
				say(nil, "end")
			}
		default:
			next, _ = iter.Pull2(client.Events(ctx, s.Feed{After: words[1], Follow: words[0] == "follow"}))
			say(nil)
		}
	}
}
