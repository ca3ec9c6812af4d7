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

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/versions"
)

// ErrRestored is returned by Client.Restore if the restore with this ID has already finished.
var ErrRestored = errors.New("this restore has already finished")

// RestoredPair is a key from a backup, with the value, version and remaining TTL that it had there.
type RestoredPair = Pair

// Restore writes the keys of a backup into a new cluster. The cluster serves no other requests
// until Finish is called. A Restore is safe for concurrent use, and ends when its Client is closed.
type Restore struct {
	client *Client
	// base is the highest known version of the old cluster.
	base uint64
	// op is the operation's name in errors, and hint says what to do if its outcome is unknown.
	op, hint string
	// slots is a semaphore for the requests in progress.
	slots chan struct{}

	mu     sync.Mutex // protects core and random
	core   *core.Restorer
	random *rand.Rand
}

const (
	// restoreRequests is the maximum number of concurrent requests of a restore. Their entries
	// fit into the log cache of one partition, since a backup has one partition after the other.
	restoreRequests = 32
	// restoreAttempt is the timeout of one attempt.
	restoreAttempt = 10 * time.Second
)

// Restore starts restoring a backup, or resumes an interrupted restore. Any client can resume a
// restore, provided that it uses the same id and the same pairs. If the restore has already
// finished, the error is ErrRestored. The new cluster may have a different number of partitions
// than the one that was backed up.
//
// The cluster must be new: if it has keys, Restore returns ErrInvalid and changes nothing. base is
// the highest version that the old cluster had assigned when the backup was taken
// (SnapshotPart.Newest). Every later write gets a higher version, so versions from before the
// backup remain valid for compare-and-set and as fencing tokens. As with RaiseVersions, later
// writes also exceed the versions that the old cluster assigned after the backup, so there is no
// need to add a margin to base.
//
// All requests of a restore are idempotent, so they are retried until ctx ends. If ctx has no
// deadline, Config.RequestTimeout applies to each request.
func (c *Client) Restore(ctx context.Context, id, base uint64) (*Restore, error) {
	r := c.newRestore(id, "restore", "repeat the restore with the same id to continue it")
	r.base = base
	if id == 0 || base == 0 {
		return nil, r.failure(core.ReasonInvalid, Failed, "", errors.New("a restore needs an id and a base of at least 1"))
	}
	if _, err := r.request(ctx, r.core.Table()); err != nil {
		return nil, err
	}
	for _, base := range []uint64{0, versions.Floor(base, time.Now())} { // a base of 0 only checks that every partition can begin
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
		client: c, op: op, hint: hint, slots: make(chan struct{}, restoreRequests), core: core.NewRestorer(id, c.knownAddresses()),
		random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	}
}

// Put writes pairs with their versions. The pairs may be in any partitions and in any order, and
// Put is efficient with thousands of them at once. If it returns nil, they are durable; after an
// error, put all of them again.
//
// A pair with a TTL expires that long after Put. TTLs require feature level 7; otherwise the error
// is ErrInvalid. From level 8 on, the pairs of a lease stay attached to it, and those in one
// partition expire together with the last of them. Put skips the keys of locks and the records of
// leases (core.IsLockKey, core.IsLeaseRecord), so every lock is free in the new cluster.
func (r *Restore) Put(ctx context.Context, pairs []RestoredPair) error {
	ops := make([]*kvpb.Op, len(pairs))
	for i := range pairs {
		ops[i] = core.RestoreOp(&pairs[i])
	}
	return r.all(ctx, r.core.Put(ops))
}

// Keyspace executes a step in loading a keyspace of etcd's API, and is only meant for backups. Its
// arguments and its result are those of core.KeyspaceWrite. The reply is empty if the restore has
// already ended in the partition of the keyspace.
func (r *Restore) Keyspace(ctx context.Context, name, command []byte) (reply []byte, err error) {
	resp, err := r.request(ctx, r.core.Keyspace(name, command))
	if len(resp.GetResults()) > 0 {
		reply = resp.Results[0].GetValue()
	}
	return reply, err
}

// Finish ends the restore, after which the cluster serves clients. Call it once all pairs have been
// put. After an error, resume the restore with Client.Restore.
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
			if _, err := r.request(ctx, q); err != nil {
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

// request retries a request until it gets a definite response. That is nil if the request is no
// longer needed.
func (r *Restore) request(ctx context.Context, q *core.RestoreRequest) (*kvpb.Response, error) {
	ctx, cancel := r.client.bounded(ctx)
	defer cancel()
	last, why := "", errors.New("no response")
	for {
		r.mu.Lock()
		address, req, pause, needed := q.Next(r.random)
		r.mu.Unlock()
		if !needed {
			return nil, nil
		}
		if !sleep.For(ctx, pause) {
			return nil, r.failure(core.ReasonDeadline, Unknown, last, fmt.Errorf("%w; last response: %w", context.Cause(ctx), why))
		}
		last = address
		resp, err := r.send(ctx, address, req)
		switch {
		case dial.Refused(err):
			return nil, r.failure(core.ReasonRefused, Failed, address, errors.New(status.Convert(err).Message()))
		case errors.Is(err, dial.ErrPoolClosed), status.Code(err) == codes.Canceled && ctx.Err() == nil:
			return nil, r.failure(core.ReasonClosed, Unknown, address, ErrClosed)
		}
		r.mu.Lock()
		done, reason, message := q.Answered(resp)
		r.mu.Unlock()
		switch {
		case done && reason == 0:
			return resp, nil
		case done && resp.GetReason() == kvpb.Reason_NO_SPACE:
			return nil, &Error{Outcome: Failed, Op: r.op, Endpoint: address, Cause: errors.New(message), Hint: r.hint, reason: reason, noSpace: true}
		case done:
			return nil, r.failure(reason, Failed, address, errors.New(message))
		case err != nil:
			why = err
		default:
			why = errors.New(message)
		}
	}
}

// send makes one attempt.
func (r *Restore) send(ctx context.Context, address string, req *kvpb.Request) (*kvpb.Response, error) {
	conn, err := r.client.unary.Get(address)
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
