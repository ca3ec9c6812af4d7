package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/versions"
)

// ErrRestored is returned by Client.Restore if this restore has finished before.
var ErrRestored = errors.New("this restore has finished before")

// RestoredPair is a key of a backup, with its value, version and remaining TTL there.
type RestoredPair = Pair

// Restore fills a new cluster with the keys of a backup. Until Finish the cluster serves nothing
// else. It is safe for concurrent use, and ends with its Client.
type Restore struct {
	client *Client
	// base is the highest known version of the old cluster.
	base uint64
	// op and hint are the operation's name in errors, and what to do if its outcome is unknown.
	op, hint string
	// slots has a token for each request in progress.
	slots chan struct{}

	mu     sync.Mutex // protects core and random
	core   *core.Restorer
	random *rand.Rand
}

const (
	// restoreRequests bounds the requests of a restore in progress.
	restoreRequests = 16
	// restoreAttempt is how long a node may take to answer.
	restoreAttempt = 10 * time.Second
)

// Restore begins to restore a backup, or continues an interrupted restore: with the same id, the
// same pairs and any client. It returns ErrRestored if that has finished. The new cluster may have
// a different number of partitions than the cluster of the backup.
//
// The cluster must be new: one with keys is refused (ErrInvalid), and not changed. base is the
// highest version that the old cluster had given out when the backup was taken
// (SnapshotPart.Newest). Every later write gets a higher one, so versions from before the backup
// stay valid for CASVersion and as fencing tokens. As with RaiseVersions, later writes also exceed
// the versions that were given out after the backup, so there is no need to add a gap to base.
//
// As all requests of a restore may be repeated, they are retried until the context ends. If it has
// no deadline, each has Config.RequestTimeout.
func (c *Client) Restore(ctx context.Context, id, base uint64) (*Restore, error) {
	r := c.newRestore(id, "restore", "repeat the restore with the same id to continue it")
	if r.base = base; id == 0 || base == 0 {
		return nil, r.failure(core.ReasonInvalid, Failed, "", errors.New("a restore needs an id and a base of at least 1"))
	}
	if err := r.request(ctx, r.core.Table()); err != nil {
		return nil, err
	}
	for _, base := range []uint64{0, versions.Floor(base, time.Now())} { // first ask all partitions
		if err := r.all(ctx, r.core.Begin(base)); err != nil {
			return nil, err
		}
	}
	if r.core.Ended() {
		return nil, ErrRestored
	}
	return r, nil
}

func (c *Client) newRestore(id uint64, op, hint string) *Restore {
	return &Restore{
		client: c, op: op, hint: hint, slots: make(chan struct{}, restoreRequests), core: core.NewRestorer(id, c.cfg.Endpoints),
		random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	}
}

// Put writes pairs with their versions, in any partitions and any order. When it returns nil, they
// are durable; after an error, repeat all of them. It is efficient with thousands of pairs at once.
//
// A pair with a TTL expires that long after Put, also if it belonged to a lease. TTLs require
// feature level 7 (ErrInvalid).
func (r *Restore) Put(ctx context.Context, pairs []RestoredPair) error {
	ops := make([]*kvpb.Op, len(pairs))
	for i := range pairs {
		ops[i] = core.RestoreOp(&pairs[i])
	}
	return r.all(ctx, r.core.Put(ops))
}

// Finish ends the restore: the cluster serves clients from now on. Call it when all pairs have been
// put. After an error, continue with Client.Restore.
func (r *Restore) Finish(ctx context.Context) error {
	return r.all(ctx, r.core.EndAbove(versions.Floor(r.base, time.Now())))
}

// all sends requests, several at a time, and returns the first error.
func (r *Restore) all(ctx context.Context, requests []*core.RestoreRequest) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var calls sync.WaitGroup
	var once sync.Once
	var first error
	for _, q := range requests {
		select {
		case r.slots <- struct{}{}:
		case <-ctx.Done():
			continue
		}
		calls.Go(func() {
			defer func() { <-r.slots }()
			if err := r.request(ctx, q); err != nil {
				once.Do(func() { first = err })
				cancel()
			}
		})
	}
	calls.Wait()
	if first == nil && ctx.Err() != nil {
		return r.failure(core.ReasonCanceled, Unknown, "", ctx.Err())
	}
	return first
}

// request sends a request until it has a definite answer.
func (r *Restore) request(ctx context.Context, q *core.RestoreRequest) error {
	ctx, cancel := r.client.bounded(ctx)
	defer cancel()
	last, why := "", errors.New("no answer")
	for {
		r.mu.Lock()
		address, req, pause, needed := q.Next(r.random)
		r.mu.Unlock()
		if !needed {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return r.failure(core.ReasonDeadline, Unknown, last, fmt.Errorf("%w; last answer: %w", context.Cause(ctx), why))
		}
		last = address
		resp, err := r.ask(ctx, address, req)
		switch {
		case dial.Refused(err):
			return r.failure(core.ReasonRefused, Failed, address, errors.New(status.Convert(err).Message()))
		case errors.Is(err, ErrClosed), status.Code(err) == codes.Canceled && ctx.Err() == nil:
			return r.failure(core.ReasonClosed, Unknown, address, ErrClosed)
		}
		r.mu.Lock()
		done, reason, message := q.Answered(resp)
		r.mu.Unlock()
		switch {
		case done && reason == 0:
			return nil
		case done:
			return r.failure(reason, Failed, address, errors.New(message))
		case err != nil:
			why = err
		default:
			why = errors.New(message)
		}
	}
}

// ask sends a request to a node once.
func (r *Restore) ask(ctx context.Context, address string, req *kvpb.Request) (*kvpb.Response, error) {
	conn, err := r.client.unary.to(r.client, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, restoreAttempt)
	defer cancel()
	return kvpb.NewKVClient(conn).Do(ctx, req)
}

func (r *Restore) failure(reason core.Reason, outcome Outcome, endpoint string, cause error) error {
	e := &Error{Outcome: outcome, Op: r.op, Endpoint: endpoint, Cause: cause, reason: reason}
	if outcome == Unknown {
		e.Hint = r.hint
	}
	return e
}
