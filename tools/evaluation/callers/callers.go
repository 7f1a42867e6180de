// Concurrent callers in Go. callers.py describes the arguments after LIBRARY, and the output.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"syncpay.local/syncpay"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func call(client *syncpay.Client, kind string) {
	one := rand.N(1000)
	sender := fmt.Sprintf("customers/%d/wallet", one)
	if kind == "balance" {
		must(client.Account(context.Background(), sender, "USD"))
		return
	}
	must(client.Send(context.Background(), syncpay.New(syncpay.Payment{
		Sender: sender, Receiver: fmt.Sprintf("customers/%d/wallet", (one+1+rand.N(999))%1000),
		Amount: "1.50", Reference: "Order 2026-10000000",
	})))
}

func period(client *syncpay.Client, kind string, callerCount int, length time.Duration) map[string]any {
	var callers sync.WaitGroup
	microseconds := make([][]int64, callerCount)
	began, before := time.Now(), processorTime()
	for number := range callerCount {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for start := began; start.Sub(began) < length; start = time.Now() {
				call(client, kind)
				microseconds[number] = append(microseconds[number], time.Since(start).Microseconds())
			}
		}()
	}
	callers.Wait()
	seconds, used := time.Since(began).Seconds(), (processorTime() - before).Seconds()
	return map[string]any{"microseconds": slices.Concat(microseconds...), "seconds": seconds, "used": used}
}

func main() {
	kind, callerCount, length := os.Args[1], must(strconv.Atoi(os.Args[2])), must(time.ParseDuration(os.Args[3]+"s"))
	client := must(syncpay.NewClient(syncpay.Config{Nodes: os.Args[4:]}))
	period(client, kind, callerCount, length/4)
	fmt.Println(string(must(json.Marshal(period(client, kind, callerCount, length)))))
}
