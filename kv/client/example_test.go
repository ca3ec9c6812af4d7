package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
)

// The examples run against a real server (startCluster). The guides in docs/develop quote them,
// and a test in internal/lint keeps the quotations up to date.

// This example is only compiled, because it needs a cluster at these addresses.
func ExampleDial() {
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{
		Endpoints: []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"},
	})
	check(err)
	defer c.Close()
}

// Connect to a secure cluster with a token. This example is only compiled.
func ExampleDial_token() {
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{
		Endpoints: []string{"10.0.0.1:7001"},
		TLSDir:    "certs", // contains ca.crt
		TokenFile: "app1.token",
	})
	check(err)
	defer c.Close()
}

func ExampleClient_Get() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	_, err := c.Put(ctx, []byte("user1"), []byte("john"))
	check(err)
	res, err := c.Get(ctx, []byte("user1"))
	check(err)
	fmt.Println(res.Found, string(res.Value))

	_, err = c.Delete(ctx, []byte("user1"))
	check(err)
	res, err = c.Get(ctx, []byte("user1"))
	check(err)
	fmt.Println(res.Found)
	// Output:
	// true john
	// false
}

// A write has one of three outcomes.
func ExampleClient_Put() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	_, err := c.Put(ctx, []byte("user1"), []byte("john"))
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		fmt.Println("may have been stored, or may be stored later")
	case err != nil:
		fmt.Println("not stored:", err)
	default:
		fmt.Println("stored")
	}
	// Output: stored
}

func ExampleClient_CompareAndSetVersion() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	created, err := c.PutIfAbsent(ctx, []byte("owner"), []byte("john"))
	check(err)
	for _, name := range []string{"jane", "jim"} {
		res, err := c.CompareAndSetVersion(ctx, []byte("owner"), created.Version, []byte(name))
		check(err)
		if res.ConditionFailed {
			fmt.Printf("%s is too late: the owner is %s\n", name, res.Value)
		}
	}
	// Output: jim is too late: the owner is jane
}

// Create a user and an index entry atomically, unless the email address is taken.
func ExampleClient_Batch() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	for _, user := range []string{"user/1", "user/2"} {
		res, err := c.Batch(ctx, []client.Item{
			{Kind: client.KindPutIfAbsent, Key: []byte("email/john@example.com"), Value: []byte(user)},
			{Kind: client.KindPut, Key: []byte(user), Value: []byte("John")},
		})
		check(err)
		fmt.Println(user, "created:", !res.ConditionFailed)
	}
	// Output:
	// user/1 created: true
	// user/2 created: false
}

// Sell an item if one is in stock.
func ExampleClient_Txn() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	_, err := c.Put(ctx, []byte("stock"), []byte("1"))
	check(err)
	for _, buyer := range []string{"john", "jane"} {
		err := c.Txn(ctx, func(tx *client.Tx) error {
			value, err := tx.Get([]byte("stock")) // nil if the key does not exist
			if err != nil {
				return err
			}
			stock, _ := strconv.Atoi(string(value))
			if stock == 0 {
				return errors.New("sold out")
			}
			tx.Put([]byte("stock"), []byte(strconv.Itoa(stock-1)))
			tx.Put([]byte("order/"+buyer), []byte("1"))
			return nil
		})
		fmt.Println(buyer, err)
	}
	// Output:
	// john <nil>
	// jane sold out
}

func ExampleClient_List() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()
	for _, key := range []string{"order/1", "order/2", "order/3", "user/1"} {
		_, err := c.Put(ctx, []byte(key), []byte("value"))
		check(err)
	}

	newest, err := c.List(ctx, client.ListSpec{Prefix: []byte("order/"), Reverse: true, Limit: 2})
	check(err)
	for _, pair := range newest.Pairs {
		fmt.Println(string(pair.Key))
	}
	fmt.Println("more:", newest.More)
	// Output:
	// order/3
	// order/2
	// more: true
}

// Sell a seat unless 100 are sold. The commit fails if any key of the range has changed.
func ExampleTx_List() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	err := c.Txn(ctx, func(tx *client.Tx) error {
		seats, err := tx.List(client.ListSpec{Prefix: []byte("seat/"), CountOnly: true})
		if err != nil {
			return err
		}
		if seats.Count >= 100 {
			return errors.New("sold out")
		}
		tx.Put([]byte("seat/john"), nil)
		return nil
	})
	fmt.Println(err)
	// Output: <nil>
}

func ExampleClient_Scan() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()
	for _, key := range []string{"user/1", "user/2", "order/1"} {
		_, err := c.Put(ctx, []byte(key), []byte("value"))
		check(err)
	}

	for pair, err := range c.Scan(ctx, []byte("user/")) {
		check(err)
		fmt.Println(string(pair.Key))
	}
	// Unordered output:
	// user/1
	// user/2
}

// A cluster snapshot returns keys in order, as of one point in time.
func ExampleClient_Snapshot() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()
	for _, key := range []string{"user/2", "user/1"} {
		_, err := c.Put(ctx, []byte(key), []byte("value"))
		check(err)
	}

	snapshot, err := c.Snapshot(ctx)
	check(err)
	defer snapshot.Close()
	_, err = c.Delete(ctx, []byte("user/1")) // does not change the snapshot
	check(err)
	for pair, err := range snapshot.Scan(ctx, []byte("user/"), false) {
		check(err)
		fmt.Println(string(pair.Key))
	}
	// Output:
	// user/1
	// user/2
}

func ExampleClient_PutWithTTL() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	key := []byte("session/42")
	_, err := c.PutWithTTL(ctx, key, []byte("john"), 24*time.Hour)
	check(err)
	_, err = c.Put(ctx, key, []byte("jane"), client.WithKeepTTL())
	check(err)
	res, err := c.TTL(ctx, key)
	check(err)
	fmt.Println(string(res.Value), res.TTL.Round(time.Hour))
	// Output: jane 24h0m0s
}

// Register a service for as long as its process lives, and follow the list of services.
func ExampleClient_Lease() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	lease, err := c.Lease(time.Minute)
	check(err)
	_, err = lease.Put(ctx, []byte("service/web/1"), []byte("10.0.0.7:80"))
	check(err)

	for services, err := range c.WatchMap(ctx, client.WatchSpec{Prefix: []byte("service/web/")}) {
		check(err)
		fmt.Println("instances:", len(services.Pairs))
		if len(services.Pairs) == 0 {
			break
		}
		check(lease.Close(ctx)) // a crash has the same effect, after the TTL
	}
	// Output:
	// instances: 1
	// instances: 0
}

// Stop a watch, and resume it from its token without missing the changes in between.
func ExampleClient_Watch() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	spec := client.WatchSpec{Prefix: []byte("job/")}
	for changes, err := range c.Watch(ctx, spec) {
		check(err)
		spec.Token = changes.Token // the first response has the starting position
		break
	}

	// These changes happen while nobody is watching.
	_, err := c.Put(ctx, []byte("job/1"), []byte("queued"))
	check(err)
	_, err = c.Delete(ctx, []byte("job/1"))
	check(err)

	for changes, err := range c.Watch(ctx, spec) {
		check(err)
		for _, e := range changes.Events {
			switch e.Kind {
			case client.EventPut:
				fmt.Printf("%s is %s\n", e.Key, e.Value)
			case client.EventDelete:
				fmt.Printf("%s was deleted\n", e.Key)
				return
			case client.EventReset, client.EventSynced:
				// Changes were missed. The puts between these two events are the partition's keys.
			}
		}
	}
	// Output:
	// job/1 is queued
	// job/1 was deleted
}

func ExampleClient_Lock() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	options := client.LockOptions{TTL: time.Minute}
	first, err := c.Lock(ctx, "report", options)
	check(err)
	_, err = c.TryLock(ctx, "report", options)
	fmt.Println("locked:", errors.Is(err, client.ErrLocked))
	check(first.Unlock(ctx))

	second, err := c.Lock(ctx, "report", options)
	check(err)
	fmt.Println("higher token:", second.Token() > first.Token())
	check(second.Unlock(ctx))
	// Output:
	// locked: true
	// higher token: true
}

// A guard fences off a client that no longer holds the lock.
func ExampleLock_Guard() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	lock, err := c.Lock(ctx, "report", client.LockOptions{TTL: time.Minute})
	check(err)
	write := []client.Item{
		lock.Guard(),
		{Kind: client.KindPut, Key: []byte("report/today"), Value: []byte("done")},
	}
	res, err := c.Batch(ctx, write)
	check(err)
	fmt.Println("written with the lock:", !res.ConditionFailed)

	check(lock.Unlock(ctx))
	res, err = c.Batch(ctx, write)
	check(err)
	fmt.Println("written without it:", !res.ConditionFailed)
	// Output:
	// written with the lock: true
	// written without it: false
}

// An election is a lock that its winner keeps.
func ExampleClient_Holder() {
	ctx := context.Background()
	c, stop := startCluster()
	defer stop()

	leadership, err := c.Lock(ctx, "scheduler", client.LockOptions{TTL: time.Minute, Value: []byte("10.0.0.7:80")})
	check(err)

	address, _, err := c.Holder(ctx, "scheduler") // from any client
	check(err)
	fmt.Println("the leader is", string(address))
	check(leadership.Unlock(ctx))
	// Output: the leader is 10.0.0.7:80
}
