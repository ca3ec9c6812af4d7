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
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// ErrSnapshotGone: the nodes do not have the snapshot any more, since a node has restarted, or did
// not hear from this client for a minute. Take another one.
var ErrSnapshotGone = errors.New("the snapshot is gone")

// Snapshot is the state of all keys at one moment. It may be used by several goroutines.
type Snapshot struct {
	client *Client
	id     uint64
	table  *kvpb.RoutingTable
	parts  []core.SnapshotPart

	// forget ends keep, and kept waits for that.
	forget context.CancelFunc
	kept   sync.WaitGroup

	unary unary
}

// SnapshotPart is the state of one partition in a Snapshot.
type SnapshotPart = core.SnapshotPart

const (
	// snapshotCall bounds one call while a snapshot is taken: writes wait for a fifth of it.
	snapshotCall = time.Second
	// snapshotPause is the mean pause before another attempt.
	snapshotPause = 200 * time.Millisecond
	// snapshotKeep is how often nodes hear that a snapshot is still in use. They keep it for a
	// minute.
	snapshotKeep = 15 * time.Second
)

// Snapshot takes the state of all keys at one moment between call and return. Writes wait
// meanwhile, for about two round trips and at most 200 ms. Close it after use: nodes keep what it
// shows, and at most 8 snapshots at a time.
func (c *Client) Snapshot(ctx context.Context) (*Snapshot, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	s := &Snapshot{client: c}
	for {
		err := s.take(ctx)
		if err == nil {
			var keeping context.Context
			keeping, s.forget = context.WithCancel(c.closing)
			s.kept.Go(func() { s.keep(keeping) })
			return s, nil
		}
		if errors.Is(err, ErrAccessDenied) || errors.Is(err, ErrInvalid) {
			s.unary.close()
			return nil, err
		}
		select {
		case <-ctx.Done():
			s.unary.close()
			return nil, snapshotError(core.ReasonDeadline, fmt.Errorf("cannot take a snapshot: %w (%w)", err, ctx.Err()))
		case <-time.After(rand.N(2 * snapshotPause)):
		}
	}
}

func snapshotError(reason core.Reason, cause error) error {
	return &Error{Outcome: Failed, Op: "snapshot", Cause: cause, reason: reason}
}

// take makes one attempt.
func (s *Snapshot) take(ctx context.Context) error {
	table, err := s.askTable(ctx)
	if err != nil {
		return err
	}
	s.id, s.table = rand.Uint64()|1, table
	t := core.NewSnapshotCoordinator(s.id, table, s.client.cfg.Endpoints)
	type answer struct {
		call core.SnapshotCall
		resp *kvpb.Response
		err  error
	}
	answers := make(chan answer)
	var denied error
	invalid := false
	for {
		for _, call := range t.Calls() {
			go func() {
				resp, err := s.do(ctx, call.Address, call.Request, snapshotCall)
				answers <- answer{call, resp, err}
			}()
		}
		if parts, failure, done := t.Done(); done {
			switch {
			case failure == "":
				s.parts = parts
				return nil
			case denied != nil:
				return denied
			case invalid:
				return snapshotError(core.ReasonInvalid, errors.New(failure))
			}
			return errors.New(failure)
		}
		a := <-answers // each call ends in time
		if dial.Refused(a.err) {
			denied = snapshotError(core.ReasonRefused, fmt.Errorf("%s: %s", a.call.Address, reason(a.err)))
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

// keep tells the nodes that the snapshot is in use: a partition may be read long after the others.
func (s *Snapshot) keep(ctx context.Context) {
	at := map[string][]uint64{}
	for _, p := range s.parts {
		at[p.Address] = append(at[p.Address], p.Partition)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(snapshotKeep):
		}
		var telling sync.WaitGroup
		for address, partitions := range at {
			telling.Go(func() {
				for _, p := range partitions {
					_, err := s.do(ctx, address, &kvpb.Request{
						Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p, Snapshot: s.id, ScanSince: math.MaxUint64, ScanLimit: 1,
					}, snapshotCall)
					if err != nil {
						return // until the next time
					}
				}
			})
		}
		telling.Wait()
	}
}

// askTable asks the endpoints for the routing table, until one has it.
func (s *Snapshot) askTable(ctx context.Context) (*kvpb.RoutingTable, error) {
	var errs []error
	denied := 0
	for _, address := range s.client.cfg.Endpoints {
		resp, err := s.do(ctx, address, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}, snapshotCall)
		switch {
		case err != nil:
			if dial.Refused(err) {
				denied++
			}
			errs = append(errs, fmt.Errorf("%s: %s", address, reason(err)))
		case resp.Code != kvpb.Code_OK || resp.Table == nil:
			errs = append(errs, fmt.Errorf("%s: %s: %s", address, resp.Code, resp.Message))
		default:
			return resp.Table, nil
		}
	}
	if denied == len(errs) {
		return nil, snapshotError(core.ReasonRefused, errs[0])
	}
	return nil, errs[0]
}

// reason is why a call failed, without what gRPC says around it.
func reason(err error) string {
	text := status.Convert(err).Message()
	if _, cause, found := strings.Cut(text, "connect: "); found {
		return strings.Trim(cause, `"`)
	}
	return text
}

// do sends a request to a node.
func (s *Snapshot) do(ctx context.Context, address string, req *kvpb.Request, within time.Duration) (*kvpb.Response, error) {
	conn, err := s.unary.to(s.client, address)
	if errors.Is(err, ErrClosed) {
		return nil, fmt.Errorf("%w: it was closed; take another one", ErrSnapshotGone)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return kvpb.NewKVClient(conn).Do(ctx, req, grpc.WaitForReady(true))
}

// Parts are the states of the partitions, ascending.
func (s *Snapshot) Parts() []SnapshotPart { return slices.Clone(s.parts) }

// HasTTLs reports whether the pairs of the snapshot have their TTLs. It is false if a node is too
// old to report them: keys that expire then look like keys that do not.
func (s *Snapshot) HasTTLs() bool {
	return !slices.ContainsFunc(s.parts, func(p SnapshotPart) bool { return !p.HasTTLs })
}

// Table describes the cluster: the number of partitions, the seed of the hash of keys, key tags,
// and the cluster's id.
func (s *Snapshot) Table() *kvpb.RoutingTable { return s.table }

// SnapshotPage says what to read of one partition.
type SnapshotPage struct {
	// Partition is that of a SnapshotPart.
	Partition uint64
	// Prefix begins all keys. From is the last key of the previous page, nil for the first one.
	Prefix, From []byte
	// Backward reads in descending order.
	Backward bool
	// Since, if not 0, leaves out the values of keys with this version or a lower one.
	Since uint64
	// Limit bounds the pairs; 0 leaves that to the node, as does a number above 1000. A page has
	// about 1 MiB at most.
	Limit int
}

// passing tells whether the same request may succeed soon: the connection broke, or the node is
// busy.
func passing(resp *kvpb.Response, err error) bool {
	code := resp.GetCode()
	return status.Code(err) == codes.Unavailable || err == nil && (code == kvpb.Code_OVERLOADED || code == kvpb.Code_UNAVAILABLE)
}

// Page reads a part of the keys of one partition, in order, with the TTLs that they had when the
// snapshot was taken. more reports whether others follow.
func (s *Snapshot) Page(ctx context.Context, p SnapshotPage) (pairs []Pair, more bool, err error) {
	i := slices.IndexFunc(s.parts, func(x core.SnapshotPart) bool { return x.Partition == p.Partition })
	if i < 0 {
		return nil, false, fmt.Errorf("holdfast: the snapshot has no partition %d", p.Partition)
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
	}
	resp, err := s.do(ctx, s.parts[i].Address, req, within)
	for passing(resp, err) && ctx.Err() == nil {
		time.Sleep(snapshotPause / 4)
		resp, err = s.do(ctx, s.parts[i].Address, req, within)
	}
	switch {
	case dial.Refused(err):
		return nil, false, snapshotError(core.ReasonRefused, fmt.Errorf("%s: %s", s.parts[i].Address, reason(err)))
	case err != nil:
		return nil, false, fmt.Errorf("holdfast: reading the snapshot of partition %d from %s: %w", p.Partition, s.parts[i].Address, err)
	case resp.Code == kvpb.Code_SNAPSHOT_GONE:
		return nil, false, fmt.Errorf("%w: %s", ErrSnapshotGone, resp.Message)
	case resp.Code != kvpb.Code_OK:
		return nil, false, fmt.Errorf("holdfast: reading the snapshot of partition %d from %s: %s: %s", p.Partition, s.parts[i].Address, resp.Code, resp.Message)
	}
	for _, x := range resp.Pairs {
		pairs = append(pairs, Pair{
			Key: x.Key, Value: x.Value, Version: x.Version, TTL: time.Duration(x.TtlMs) * time.Millisecond, Leased: x.Leased,
		})
	}
	return pairs, resp.More, nil
}

// mergedPairs bounds the pairs that Scan has in memory, over all partitions.
const mergedPairs = 16 << 10

// Scan returns the pairs whose keys begin with prefix, in the order of their keys, descending if
// backward is set. It ends after an error.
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

// Close lets the nodes forget the snapshot.
func (s *Snapshot) Close() error {
	s.forget()
	s.kept.Wait()
	var ending sync.WaitGroup
	for _, p := range s.parts {
		ending.Go(func() {
			// If it fails, the nodes forget the snapshot after a minute.
			_, _ = s.do(s.client.closing, p.Address, &kvpb.Request{
				Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id, SnapshotEnd: true,
			}, snapshotCall)
		})
	}
	ending.Wait()
	s.unary.close()
	return nil
}
