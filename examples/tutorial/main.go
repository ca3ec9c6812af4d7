package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
)

var (
	endpoints = flag.String("endpoints", "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003", "addresses of the nodes")
	pause     = flag.Duration("pause", time.Second, "time between two sales")
	lockTTL   = flag.Duration("lock-ttl", 10*time.Second, "how long the lock outlives a seller that died")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout)
	stop()
	if err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}

func run(ctx context.Context, out io.Writer) error {
	c, err := client.Dial(ctx, client.Config{Endpoints: strings.Split(*endpoints, ",")})
	if err != nil {
		return err
	}
	defer c.Close()

	// Only the first run creates the stock.
	if _, err := c.PutIfAbsent(ctx, []byte("stock"), []byte("20")); err != nil {
		return err
	}
	watched := make(chan error, 1)
	go func() { watched <- watchStock(ctx, c, out) }()
	if err := sellAll(ctx, c, out); err != nil {
		return err
	}
	return <-watched
}

var errSoldOut = errors.New("sold out")

// sellOne takes a ticket from the stock and adds its price to the revenue, atomically.
func sellOne(ctx context.Context, c *client.Client, lock *client.Lock) (ticket int, err error) {
	err = c.Txn(ctx, func(tx *client.Tx) error {
		stock, err := tx.Get([]byte("stock"))
		if err != nil {
			return err
		}
		if ticket, err = strconv.Atoi(string(stock)); err != nil {
			return err
		}
		if ticket == 0 {
			return errSoldOut
		}
		tx.Put([]byte("stock"), []byte(strconv.Itoa(ticket-1)))
		tx.Increment([]byte("revenue"), 5)
		return tx.Require(lock.Guard())
	})
	return ticket, err
}

// sellAll waits for the lock, and then sells tickets until none is left.
func sellAll(ctx context.Context, c *client.Client, out io.Writer) error {
	lock, err := c.Lock(ctx, "seller", client.LockOptions{TTL: *lockTTL})
	if err != nil {
		return err
	}
	// Unlock even after Ctrl-C. If that fails, the lock expires after its TTL.
	defer func() { _ = lock.Unlock(context.WithoutCancel(ctx)) }()
	fmt.Fprintln(out, "seller: got the lock")

	for {
		ticket, err := sellOne(ctx, c, lock)
		if errors.Is(err, errSoldOut) {
			return nil
		}
		if err != nil {
			return err
		}
		fmt.Fprintln(out, "seller: sold ticket", ticket)
		select {
		case <-time.After(*pause):
		case <-lock.Lost():
			return lock.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watchStock prints the current stock and each change to it, until it reaches 0.
func watchStock(ctx context.Context, c *client.Client, out io.Writer) error {
	spec := client.WatchSpec{Keys: [][]byte{[]byte("stock")}, State: true}
	for changes, err := range c.Watch(ctx, spec) {
		if err != nil {
			return err
		}
		for _, e := range changes.Events {
			if e.Kind != client.EventPut {
				continue
			}
			fmt.Fprintf(out, "watch:  %s left\n", e.Value)
			if string(e.Value) == "0" {
				return nil
			}
		}
	}
	return nil
}
