package measure

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// The rate limiter is measured with all clients on one server, and with clients on all servers.
const (
	limiterOnOne = "rate limiter on one key, through one server"
	limiterOnAll = "rate limiter on one key, through all servers"
)

// Limiter is a Client that can run the script of a rate limiter.
type Limiter interface {
	// Consume counts a request under a key, and returns the number of requests so far.
	Consume(ctx context.Context, key string) (int64, error)
}

// ErrGaveUp is returned by Consume if the server replied that it could not execute the script in
// time. The request may have been counted.
var ErrGaveUp = errors.New("the server gave up")

// limiter lets all clients call a rate limiter for the same key.
func limiter(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	for _, name := range []string{limiterOnOne, limiterOnAll} {
		r, addresses := Result{Measured: name, Clients: o.Clients[0]}, c.leaders()[:1]
		if name == limiterOnAll && c.store.WritesAnywhere {
			addresses = c.nodes[0].Clients
		} else if name == limiterOnAll {
			r.Note = "through the primary"
		}
		var err error
		if r.Values, err = c.measureLimiter(ctx, addresses, &hotKey{name: name}, o); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		report(r)
	}
	return nil
}

func (c *cluster) measureLimiter(ctx context.Context, addresses []string, key *hotKey, o Options) (map[string]float64, error) {
	var clients []Client
	for _, address := range addresses {
		client, err := c.store.Open(ctx, []string{address})
		if err != nil {
			return nil, err
		}
		defer client.Close()
		clients = append(clients, client)
	}
	values, err := c.figures(ctx, 1, o.Duration, func(measured func()) ([]time.Duration, error) {
		return closedLoop(ctx, clients, o.Clients[0], warmUp, measured, func(_ int, client Client) step {
			return step{do: func(ctx context.Context) error {
				_, err := key.consume(ctx, client)
				return err
			}}
		})
	})
	if err != nil {
		return nil, err
	}
	values[failedCalls] = float64(key.failed.Load())
	return values, key.verify(ctx, clients[0])
}

// hotKey is the key of a rate limiter, and the outcomes of all calls for it.
type hotKey struct {
	name              string
	succeeded, failed atomic.Int64
}

// consume repeats a call for which the server gives up, so that only successes count as throughput.
func (k *hotKey) consume(ctx context.Context, c Client) (int64, error) {
	l, ok := c.(Limiter)
	if !ok {
		return 0, errors.New("the client cannot run scripts")
	}
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	for {
		count, err := l.Consume(ctx, k.name)
		if err == nil {
			k.succeeded.Add(1)
		}
		if !errors.Is(err, ErrGaveUp) || ctx.Err() != nil {
			return count, err
		}
		k.failed.Add(1)
	}
}

// verify checks that the limiter has counted each successful call once.
func (k *hotKey) verify(ctx context.Context, c Client) error {
	count, err := k.consume(ctx, c)
	if succeeded, failed := k.succeeded.Load(), k.failed.Load(); err == nil && (count < succeeded || count > succeeded+failed) {
		return fmt.Errorf("the limiter counted %d requests, but %d calls succeeded and %d failed", count, succeeded, failed)
	}
	return err
}
