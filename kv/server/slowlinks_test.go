package server

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
)

var allTokens = client.ListSpec{Prefix: []byte("token/")}

// contender is a call that needs all keys of moveTokens at once.
type contender struct {
	call func(context.Context, *client.Client) error
	// The call is made so many times in a row, and each may take so many round trips.
	times, roundTrips int
	// writersKeep is the least share of their rate that the writers must keep meanwhile.
	writersKeep float64
}

// onSlowLinks runs a contender beside moveTokens in clusters whose nodes all lead. Either all links
// are slow, or only those of the clients.
func (c contender) onSlowLinks(t *testing.T, roundTrips ...time.Duration) {
	for _, roundTrip := range roundTrips {
		runInVirtualTime(t, roundTrip.String(), func(t *testing.T) {
			environmentOf(t).delayLinks(roundTrip / 2)
			c.run(t, client.Config{}, roundTrip)
		})
		runInVirtualTime(t, "distant clients "+roundTrip.String(), func(t *testing.T) {
			c.run(t, client.Config{Dialer: environmentOf(t).distantDialer(roundTrip / 2)}, roundTrip)
		})
	}
}

func (c contender) run(t *testing.T, cfg client.Config, roundTrip time.Duration) {
	nodes := startCluster(t, 3, func(cfg *Config) {
		listLayouts["all leaders"](cfg)
		cfg.HeartbeatInterval = 100 * time.Millisecond
		cfg.ElectionTimeout = 3 * time.Second
	})
	cfg.RequestTimeout = time.Hour
	writer, caller := nodes.client(cfg), nodes.client(cfg)
	time.Sleep(30 * time.Second) // The leaderships spread meanwhile.
	moves := moveTokens(t, writer)
	countTokens(t, caller, 1) // The client finds the leaders.
	movesPerSecond := func(during func()) float64 {
		began, before := time.Now(), moves.Load()
		during()
		return float64(moves.Load()-before) / time.Since(began).Seconds()
	}
	time.Sleep(10 * roundTrip)
	alone := movesPerSecond(func() { time.Sleep(50 * roundTrip) })
	require.Positive(t, alone)

	allowed, longest := max(time.Duration(c.roundTrips)*roundTrip, 2*time.Second), time.Duration(0)
	contended := movesPerSecond(func() {
		for i := range c.times {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), allowed)
			err := c.call(ctx, caller)
			cancel()
			require.NoError(t, err, "call %d", i)
			longest = max(longest, time.Since(began))
		}
	})
	t.Logf("the longest call took %d round trips, and the writers kept %.2f of their rate", longest/roundTrip, contended/alone)
	require.GreaterOrEqual(t, contended/alone, c.writersKeep)
}

// RES-7, CORE-28: a list ends within 40 round trips or 2 s, and writers keep half of their rate.
func TestListsEndOnSlowLinks(t *testing.T) {
	const ms = time.Millisecond
	testsize.Require(t, testsize.Full)
	t.Parallel()
	list := func(ctx context.Context, cl *client.Client) error {
		res, err := cl.List(ctx, allTokens)
		return requireTokens(res.Count, err)
	}
	c := contender{call: list, times: testsize.Pick(0, 10, 30), roundTrips: 40, writersKeep: 0.5}
	c.onSlowLinks(t, 60*ms, 500*ms)
	c.onSlowLinks(t, testsize.Pick(nil, nil, []time.Duration{20 * ms, 120 * ms, 250 * ms})...)
}

// requireTokens returns an error unless a read has found every token once.
func requireTokens(found int, err error) error {
	if err == nil && found != tokens {
		return fmt.Errorf("found %d tokens instead of %d", found, tokens)
	}
	return err
}

// CORE-40, CORE-41, TPC-9: the other users of reservations do not starve either. Those that write
// compete with the writers as equals, so RES-7 does not apply to them. The bounds leave room for a
// few attempts that lose their reservation.
func TestTransactionsEndOnSlowLinks(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	txn := func(f func(*client.Tx) error) func(context.Context, *client.Client) error {
		return func(ctx context.Context, cl *client.Client) error { return cl.Txn(ctx, f) }
	}
	getAll := txn(func(tx *client.Tx) error {
		var keys [][]byte
		for i := range tokens * places {
			keys = append(keys, tokenKey(i/places, i))
		}
		values, err := tx.MultiGet(keys)
		return requireTokens(len(slices.DeleteFunc(values, func(v []byte) bool { return v == nil })), err)
	})
	listAndGet := txn(func(tx *client.Tx) error {
		res, err := tx.List(allTokens)
		if err == nil {
			_, err = tx.Get([]byte("other"))
		}
		return requireTokens(res.Count, err)
	})
	listAndPut := txn(func(tx *client.Tx) error {
		res, err := tx.List(allTokens)
		tx.Put([]byte("other"), nil)
		return requireTokens(res.Count, err)
	})
	deleteAll := func(ctx context.Context, cl *client.Client) error { return errOf(cl.DeleteRange(ctx, allTokens)) }
	for name, c := range map[string]contender{
		"get":          {call: getAll, times: 3, roundTrips: 250, writersKeep: 0.5},
		"list and get": {call: listAndGet, times: 3, roundTrips: 250, writersKeep: 0.5},
		"list and put": {call: listAndPut, times: 6, roundTrips: 120, writersKeep: 0.3},
		"delete range": {call: deleteAll, times: 15, roundTrips: 40},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// At 500 ms, a list and a get take about as long as nodes keep a reservation (RES-3), so
			// the number of attempts is a matter of luck.
			if name == "list and get" {
				c.onSlowLinks(t, 400*time.Millisecond)
			} else {
				c.onSlowLinks(t, 500*time.Millisecond)
			}
			c.onSlowLinks(t, testsize.Pick(nil, nil, []time.Duration{60 * time.Millisecond})...)
		})
	}
}
