package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// ErrSnapshotGone means that the nodes no longer have the snapshot, because a node restarted or did
// not hear from this client for a minute. Take a new snapshot.
var ErrSnapshotGone = errors.New("the snapshot is gone")

// Snapshot is a cluster snapshot: a point-in-time view of all keys in all partitions. It is safe
// for concurrent use.
type Snapshot struct {
	client *Client
	id     uint64
	table  *kvpb.RoutingTable
	parts  []core.SnapshotPart
	// only, if it is not nil, is a key of the only partition in the snapshot.
	only []byte
	// attempts counts the attempts to take it.
	attempts int

	// stopKeepAlive stops the keepAlive goroutine, and keepingAlive waits for it.
	stopKeepAlive context.CancelFunc
	keepingAlive  sync.WaitGroup
	// closed is canceled by Close, which ends the calls in progress.
	closed     context.Context
	markClosed context.CancelFunc
}

// SnapshotPart describes one partition of a Snapshot.
type SnapshotPart = core.SnapshotPart

const (
	// snapshotCall is the timeout of one request for a snapshot, in addition to any pause of writes.
	snapshotCall = time.Second
	// The mean backoff before another attempt starts at firstSnapshotPause, and doubles up to
	// snapshotPause. The usual reason is that nodes let writes run for a few milliseconds after the
	// previous snapshot.
	firstSnapshotPause, snapshotPause = 2 * time.Millisecond, 200 * time.Millisecond
	// snapshotKeep is the interval between keep-alives. Nodes discard a snapshot after a minute
	// without one.
	snapshotKeep = 15 * time.Second
)

// Snapshot takes a cluster snapshot, which shows all keys as of a single point in time between the
// call and its return. The cluster pauses writes meanwhile, for about two round trips and at most
// 200 ms, or up to 2 s if it has turned out to be too slow for that. So use List unless the keys
// are too many to hold in memory. Close the snapshot after use: nodes have to retain its data, and
// keep at most 8 snapshots at a time.
func (c *Client) Snapshot(ctx context.Context) (*Snapshot, error) { return c.snapshot(ctx, nil) }

// SnapshotPartition is like Snapshot, but shows only the partition that a key belongs to, which has
// all keys with the same tag. The other partitions do not pause, and need not be available.
func (c *Client) SnapshotPartition(ctx context.Context, key []byte) (*Snapshot, error) {
	return c.snapshot(ctx, append([]byte{}, key...))
}

func (c *Client) snapshot(ctx context.Context, only []byte) (*Snapshot, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	s := &Snapshot{client: c, only: only}
	s.closed, s.markClosed = context.WithCancel(context.Background())
	limit := flow.UsualPause
	for pause := firstSnapshotPause; ; pause = min(2*pause, snapshotPause) {
		pausedAt, err := s.take(ctx, limit)
		if err == nil {
			var keeping context.Context
			keeping, s.stopKeepAlive = context.WithCancel(c.closing)
			s.keepingAlive.Go(func() { s.keepAlive(keeping) })
			return s, nil
		}
		if c.closing.Err() != nil {
			return nil, snapshotError(core.ReasonClosed, ErrClosed)
		}
		if errors.Is(err, ErrAccessDenied) || errors.Is(err, ErrInvalid) {
			return nil, err
		}
		var cooldown time.Duration
		if !pausedAt.IsZero() {
			limit, cooldown = flow.RetryPause(limit, time.Since(pausedAt))
		}
		if !sleep.For(ctx, cooldown+rand.N(2*pause)) {
			return nil, snapshotError(core.ReasonDeadline, fmt.Errorf("cannot take a snapshot: %w (%w)", err, ctx.Err()))
		}
	}
}

func snapshotError(reason core.Reason, cause error) error {
	return &Error{Outcome: Failed, Op: "snapshot", Cause: cause, reason: reason}
}

// take makes one attempt, which may pause writes for limit. pausedAt is when it asked for that, if
// it got so far.
func (s *Snapshot) take(ctx context.Context, limit time.Duration) (pausedAt time.Time, _ error) {
	table, addresses, err := s.askTable(ctx)
	if err != nil {
		return pausedAt, err
	}
	s.id, s.table = rand.Uint64()|1, table
	t := core.NewSnapshotCoordinator(s.id, s.participants(), addresses)
	type reply struct {
		call core.SnapshotCall
		resp *kvpb.Response
		err  error
	}
	replies := make(chan reply)
	var denied error
	invalid := false
	for {
		for _, call := range t.Calls() {
			// In a SNAPSHOT_CONFIRM, this tells the node that the client knows keyspaces.
			call.Request.SnapshotPauseMs = flow.TimeoutMs(limit)
			if call.Request.Kind == kvpb.RequestKind_SNAPSHOT_TAKE {
				pausedAt = time.Now()
			}
			go func() {
				resp, err := s.do(ctx, call.Address, call.Request, snapshotCall+limit)
				replies <- reply{call, resp, err}
			}()
		}
		if parts, failure, done := t.Done(); done {
			switch {
			case failure == "":
				s.parts = parts
				return pausedAt, nil
			case denied != nil:
				return pausedAt, denied
			case invalid:
				return pausedAt, snapshotError(core.ReasonInvalid, errors.New(failure))
			}
			return pausedAt, errors.New(failure)
		}
		a := <-replies // every call has a timeout
		if dial.Refused(a.err) {
			denied = snapshotError(core.ReasonRefused, fmt.Errorf("%s: %s", a.call.Address, dial.Cause(a.err)))
		}
		if a.resp.GetDenied() {
			denied = snapshotError(core.ReasonRefused, errors.New(a.resp.Message))
		}
		if a.resp.GetCode() == kvpb.Code_INVALID {
			invalid = true
		}
		t.Answered(&a.call, a.resp)
	}
}

// participants returns a routing table with the partitions that the snapshot shows.
func (s *Snapshot) participants() *kvpb.RoutingTable {
	if s.only == nil || s.table.Partitions == 0 {
		return s.table
	}
	one := &kvpb.RoutingTable{Partitions: 1, Nodes: s.table.Nodes}
	for _, p := range s.table.Places {
		if p.Partition == uint64(core.PartitionOf(s.table, s.only)) {
			one.Places = append(one.Places, p)
		}
	}
	return one
}

// keepAlive keeps notifying the nodes that the snapshot is in use, because one partition may be
// read long after the others.
func (s *Snapshot) keepAlive(ctx context.Context) {
	at := map[string][]uint64{}
	for _, p := range s.parts {
		at[p.Address] = append(at[p.Address], p.Partition)
	}
	for sleep.For(ctx, snapshotKeep) {
		var notifying sync.WaitGroup
		for address, partitions := range at {
			notifying.Go(func() {
				for _, p := range partitions {
					_, err := s.do(ctx, address, &kvpb.Request{
						Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p, Snapshot: s.id, ScanSince: math.MaxUint64, ScanLimit: 1,
					}, snapshotCall)
					if err != nil {
						return // retry at the next interval
					}
				}
			})
		}
		notifying.Wait()
	}
}

// askTable asks the endpoints for the routing table until one returns it. It also returns the
// endpoints, beginning with that one, so that nobody waits for a dead node twice.
func (s *Snapshot) askTable(ctx context.Context) (*kvpb.RoutingTable, []string, error) {
	var errs []error
	denied := 0
	// Each attempt begins with another node, since one that is cut off keeps an outdated table.
	endpoints := s.client.knownAddresses()
	first := s.attempts % len(endpoints)
	s.attempts++
	endpoints = slices.Concat(endpoints[first:], endpoints[:first])
	for i, address := range endpoints {
		resp, err := s.do(ctx, address, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}, snapshotCall)
		switch {
		case err != nil:
			if dial.Refused(err) {
				denied++
			}
			errs = append(errs, fmt.Errorf("%s: %s", address, dial.Cause(err)))
		case resp.Code != kvpb.Code_OK || resp.Table == nil:
			errs = append(errs, fmt.Errorf("%s: %s: %s", address, resp.Code, resp.Message))
		default:
			return resp.Table, slices.Concat(endpoints[i:], endpoints[:i]), nil
		}
	}
	if denied == len(errs) {
		return nil, nil, snapshotError(core.ReasonRefused, errs[0])
	}
	return nil, nil, errs[0]
}

// do sends a request to a node.
func (s *Snapshot) do(ctx context.Context, address string, req *kvpb.Request, within time.Duration) (*kvpb.Response, error) {
	conn, err := s.client.unary.Get(address)
	if errors.Is(err, dial.ErrPoolClosed) || s.closed.Err() != nil {
		return nil, fmt.Errorf("%w: it was closed; take another one", ErrSnapshotGone)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	defer context.AfterFunc(s.closed, cancel)()
	return kvpb.NewKVClient(conn).Do(ctx, req, grpc.WaitForReady(true))
}

// Parts returns the partitions of the snapshot in ascending order.
func (s *Snapshot) Parts() []SnapshotPart { return slices.Clone(s.parts) }

// HasTTLs reports whether the snapshot's pairs include their TTLs. It is false if a node is too old
// to report them; keys that expire then look like keys that do not.
func (s *Snapshot) HasTTLs() bool {
	return !slices.ContainsFunc(s.parts, func(p SnapshotPart) bool { return !p.HasTTLs })
}

// Table returns the cluster's routing table, which includes the number of partitions, the seed of
// the key hash, whether key tags are enabled, and the cluster's ID.
func (s *Snapshot) Table() *kvpb.RoutingTable { return s.table }

// SnapshotPage selects a page of one partition of a Snapshot.
type SnapshotPage struct {
	// Partition is the Partition of one of the snapshot's Parts.
	Partition uint64
	// Prefix selects the keys that begin with it. From is the last key of the previous page, or nil
	// for the first page.
	Prefix, From []byte
	// Backward reads in descending order.
	Backward bool
	// Since, if not 0, omits the values of keys whose version is at most Since.
	Since uint64
	// Limit is the maximum number of pairs. If it is 0 or above 1000, the node decides. A page
	// holds at most about 1 MiB.
	Limit int
	// Keyspaces reads the records of the keyspaces of etcd's API instead of the keys. They are only
	// meant for backups. Prefix, Backward and Since do not apply to them.
	Keyspaces bool
}

// transient reports whether the same request may succeed soon, because the connection broke or the
// node is busy.
func transient(resp *kvpb.Response, err error) bool {
	code := resp.GetCode()
	return status.Code(err) == codes.Unavailable || err == nil && (code == kvpb.Code_OVERLOADED || code == kvpb.Code_UNAVAILABLE)
}

// Page reads one page of a partition in key order. The pairs have the TTLs that they had when the
// snapshot was taken. more reports whether further pages follow.
func (s *Snapshot) Page(ctx context.Context, p SnapshotPage) (pairs []Pair, more bool, err error) {
	i := slices.IndexFunc(s.parts, func(x core.SnapshotPart) bool { return x.Partition == p.Partition })
	if i < 0 {
		return nil, false, fmt.Errorf("holdfast: the snapshot has no partition %d", p.Partition)
	}
	if p.Keyspaces && !s.parts[i].HasKeyspaces {
		return nil, false, nil // an older node would return its keys
	}
	within := s.client.cfg.RequestTimeout
	if within <= 0 {
		within = defaultRequestTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	req := &kvpb.Request{
		Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id, ScanPrefix: p.Prefix, ScanAfter: p.From,
		ScanBackward: p.Backward, ScanSince: p.Since, ScanLimit: uint32(min(max(p.Limit, 0), 1000)), ScanTtl: s.parts[i].HasTTLs,
		ScanKeyspaces: p.Keyspaces,
	}
	resp, err := s.do(ctx, s.parts[i].Address, req, within)
	for transient(resp, err) && ctx.Err() == nil {
		time.Sleep(snapshotPause / 4)
		resp, err = s.do(ctx, s.parts[i].Address, req, within)
	}
	switch {
	case dial.Refused(err):
		return nil, false, snapshotError(core.ReasonRefused, fmt.Errorf("%s: %s", s.parts[i].Address, dial.Cause(err)))
	case err != nil:
		return nil, false, fmt.Errorf("holdfast: reading the snapshot of partition %d from %s: %w", p.Partition, s.parts[i].Address, err)
	case resp.Code == kvpb.Code_SNAPSHOT_GONE:
		return nil, false, fmt.Errorf("%w: %s", ErrSnapshotGone, resp.Message)
	case resp.Code != kvpb.Code_OK:
		return nil, false, fmt.Errorf("holdfast: reading the snapshot of partition %d from %s: %s: %s", p.Partition, s.parts[i].Address, resp.Code, resp.Message)
	}
	pairs = slices.Grow(pairs, len(resp.Pairs))
	for _, x := range resp.Pairs {
		pairs = append(pairs, Pair{
			Key: x.Key, Value: x.Value, Version: x.Version, TTL: time.Duration(x.TtlMs) * time.Millisecond, Leased: x.Leased, Lease: x.Lease,
		})
	}
	return pairs, resp.More, nil
}

// mergedPairs is roughly how many pairs Scan buffers across all partitions.
const mergedPairs = 16 << 10

// Scan iterates over the pairs whose keys begin with prefix, in ascending key order across all
// partitions, or in descending order if backward is set. It stops after yielding an error.
func (s *Snapshot) Scan(ctx context.Context, prefix []byte, backward bool) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		parts := s.parts
		if at, one := core.PartitionOfAll(s.table, prefix); one {
			parts = slices.DeleteFunc(s.Parts(), func(p SnapshotPart) bool { return p.Partition != uint64(at) })
		}
		streams := make([]*pairStream, len(parts))
		errs := make([]error, len(parts))
		var reading sync.WaitGroup
		for i, p := range parts {
			streams[i] = &pairStream{snapshot: s, page: SnapshotPage{
				Partition: p.Partition, Prefix: prefix, Backward: backward, Limit: min(max(mergedPairs/len(parts), 16), 1000),
			}, more: true}
			reading.Go(func() { errs[i] = streams[i].fill(ctx) })
		}
		reading.Wait()
		if err := errors.Join(errs...); err != nil {
			yield(Pair{}, err)
			return
		}
		for {
			var next *pairStream
			for _, x := range streams {
				if len(x.pairs) == 0 {
					continue
				}
				if next == nil || (bytes.Compare(x.pairs[0].Key, next.pairs[0].Key) < 0) != backward {
					next = x
				}
			}
			if next == nil {
				return
			}
			pair := next.pairs[0]
			next.pairs = next.pairs[1:]
			if !yield(pair, nil) {
				return
			}
			if err := next.fill(ctx); err != nil {
				yield(Pair{}, err)
				return
			}
		}
	}
}

// pairStream reads the keys of one partition.
type pairStream struct {
	snapshot *Snapshot
	page     SnapshotPage
	pairs    []Pair
	more     bool
}

// fill reads the next page if there are no pairs left.
func (p *pairStream) fill(ctx context.Context) (err error) {
	for len(p.pairs) == 0 && p.more {
		if p.pairs, p.more, err = p.snapshot.Page(ctx, p.page); err != nil {
			return err
		}
		if n := len(p.pairs); n > 0 {
			p.page.From = p.pairs[n-1].Key
		}
	}
	return nil
}

// Close releases the snapshot on the nodes.
func (s *Snapshot) Close() error {
	s.stopKeepAlive()
	s.keepingAlive.Wait()
	var ending sync.WaitGroup
	for _, p := range s.parts {
		ending.Go(func() {
			// If this fails, the node discards the snapshot after a minute.
			_, _ = s.do(s.client.closing, p.Address, &kvpb.Request{
				Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id, SnapshotEnd: true,
			}, snapshotCall)
		})
	}
	ending.Wait()
	s.markClosed()
	return nil
}
