package syncpay_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"testing"

	"syncpay.local/syncpay"
)

// The examples of Client make payments, so they run only if EXAMPLE_NODE names a test ledger.
func TestMain(m *testing.M) {
	if os.Getenv("EXAMPLE_NODE") == "" {
		fmt.Println("Set EXAMPLE_NODE to the URL of a test ledger to run the examples of Client.")
		_ = flag.Set("test.skip", "^ExampleClient")
	}
	os.Exit(m.Run())
}

func ExampleClient_Send() {
	client, err := syncpay.NewClient(syncpay.Config{Nodes: []string{os.Getenv("EXAMPLE_NODE")}})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	topUp := syncpay.WithID("top-up-1", syncpay.Payment{Sender: "bank", Receiver: "ann", Amount: "100"})
	event, err := client.Send(context.Background(), topUp)
	var doubt *syncpay.InDoubtError
	switch {
	case errors.As(err, &doubt):
		fmt.Println("send it again later, with the id", doubt.TransactionID)
	case err != nil:
		log.Fatal(err)
	default:
		fmt.Println(event.Code, event.Amount)
	}
	// Output: applied 100.00
}

func ExampleClient_SendAll() {
	client, err := syncpay.NewClient(syncpay.Config{Nodes: []string{os.Getenv("EXAMPLE_NODE")}})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	results := client.SendAll(
		context.Background(),
		syncpay.WithID("open-bob", syncpay.OpenAccount{Account: "bob", Floor: "0"}),
		syncpay.WithID("order-17", syncpay.Hold{Sender: "bob", Receiver: "shop", Amount: "40"}),
	)
	var rejected *syncpay.RejectedError
	if errors.As(results[1].Err, &rejected) && rejected.Code == syncpay.CodeInsufficientFunds {
		fmt.Println(rejected.Event.Account, "lacks the money")
	}
	// Output: bob lacks the money
}

func ExampleSplit() {
	sale := syncpay.Payment{Sender: "ann", Amount: "10.00"}
	parts, err := syncpay.Split(
		sale, 2, syncpay.Share{Receiver: "seller", Weight: "2"}, syncpay.Share{Receiver: "courier", Weight: "1"},
	)
	if err != nil {
		log.Fatal(err)
	}
	for _, part := range parts {
		fmt.Println(part.(syncpay.Payment).Receiver, part.(syncpay.Payment).Amount)
	}
	// Output:
	// seller 6.67
	// courier 3.33
}

func ExampleFromMinorUnits() {
	fmt.Println(syncpay.FromMinorUnits(4050, 2))
	// Output: 40.50
}
