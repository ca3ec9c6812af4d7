package etcdclients

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first sequence of the comparison with etcd")
	sequences = flag.Uint64("sequences", 2, "the number of its sequences")
	control   = flag.Bool("control", false, "compare etcd with another etcd, to check the comparison itself")
)

// steps is the length of a sequence.
const steps = 2500

// pair is etcd and Holdfast, which have received the same requests, one at a time.
type pair struct {
	*generator
	t       *testing.T
	servers [2]*server
	streams [2]*watchStream
	// watches has the start revision of each open watch of the streams, by its ID.
	watches map[int64]int64
	// seen counts the kinds of outcomes, to show what a sequence has tested.
	seen map[string]int
}

// newPair starts both servers. Odd seeds have a sharded cluster.
func newPair(t *testing.T, seed uint64) *pair {
	p := &pair{
		generator: &generator{Rand: rand.New(rand.NewPCG(seed, 0)), revision: 1},
		t:         t, watches: map[int64]int64{}, seen: map[string]int{},
	}
	p.servers[0] = dial(t, "etcd", startEtcd(t))
	if *control {
		p.servers[1] = dial(t, "the other etcd", startEtcd(t))
	} else {
		p.servers[1] = dial(t, "Holdfast", startCluster(t, 1, int(seed%2*4), "").ports[0])
	}
	for i, s := range p.servers {
		eventually(t, s.name, func() error {
			_, err := pb.NewKVClient(s.conn).Range(patient(t), &pb.RangeRequest{Key: []byte("ready")})
			return err
		})
		p.streams[i] = openWatchStream(s)
	}
	p.streams[1].strict = !*control
	return p
}

// same returns the result of an action, which must be equal for both servers.
func same[T any](p *pair, what any, action func(server int) T) T {
	p.t.Helper()
	etcd, holdfast := action(0), action(1)
	require.Equal(p.t, etcd, holdfast, "etcd (expected) and Holdfast (actual) differ at revision %d, compacted at %d: %v",
		p.revision, p.compacted, what)
	return etcd
}

func (p *pair) do(c call) object {
	p.t.Helper()
	response := same(p, c, func(i int) object { return p.servers[i].do(c) })
	p.revision = max(p.revision, number(response, "header", "revision"))
	if message, failed := response["message"].(string); failed {
		p.seen[message]++
	} else {
		p.seen[c.method.name]++
	}
	return response
}

func (p *pair) step() {
	switch n := p.IntN(200); {
	case n < 2:
		p.compact()
	case n < 8:
		p.createWatch(p.watch())
	case n < 11:
		p.cancelWatch()
	case n < 12:
		p.replay(p.anyRevision())
	default:
		p.do(p.request())
	}
}

func (p *pair) compact() {
	p.compareEvents() // A watch that lags would be canceled.
	revision := p.anyRevision()
	if p.do(p.call(compact, &pb.CompactionRequest{Revision: revision, Physical: p.oneIn(2)}))["message"] == nil {
		p.compacted = revision
		p.replay(revision - sometimes[int64](p.generator, 4, 1))
	}
}

func (p *pair) createWatch(r *pb.WatchCreateRequest) {
	response := same(p, r, func(i int) object { return p.streams[i].create(r) })
	if reason, rejected := response["cancel_reason"].(string); rejected {
		p.seen[reason]++
	} else {
		p.watches[number(response, "watch_id")] = r.StartRevision
	}
}

func (p *pair) cancelWatch() {
	if len(p.watches) == 0 {
		return
	}
	p.compareEvents()
	id := pick(p.generator, slices.Sorted(maps.Keys(p.watches))...)
	same(p, fmt.Sprint("canceling watch ", id), func(i int) object { return p.streams[i].cancel(id) })
	delete(p.watches, id)
}

// compareEvents compares what the watches have received since its last call. It first advances the
// revision, so that a late response to an earlier progress request cannot end the wait, and so that
// no watch starts in the future, which would suppress the response.
func (p *pair) compareEvents() {
	if len(p.watches) == 0 {
		return
	}
	for goal := max(p.revision+1, slices.Max(slices.Collect(maps.Values(p.watches)))); p.revision < goal; {
		p.do(p.call(put, p.put()))
	}
	for _, events := range same(p, "the events by watch ID", func(i int) map[int64][]object { return p.streams[i].eventsUpTo(p.revision) }) {
		p.seen["events"] += len(events)
	}
}

// replay watches all keys from an old revision, on a stream of its own, until the newest event or
// until the watch is canceled.
func (p *pair) replay(start int64) {
	if p.revision == 1 {
		return
	}
	start = min(max(1, start), p.revision)
	c := p.call(watch, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: start, PrevKv: p.oneIn(2),
	}}})
	same(p, c, func(i int) (received []any) {
		ctx, cancel := context.WithTimeout(p.t.Context(), hang)
		defer cancel()
		for next := p.servers[i].watch(ctx, c); ; {
			response := next()
			events, _ := response["events"].([]any)
			received = append(received, events...)
			if len(events) == 0 {
				received = append(received, response)
			}
			if response["canceled"] != nil || number(received[len(received)-1], "kv", "mod_revision") >= p.revision {
				return received
			}
		}
	})
	p.seen["replays"]++
}

// ECLI-1.
func TestRandomSequencesGetTheResponsesOfEtcd(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			p := newPair(t, seed)
			for range steps {
				p.step()
			}
			p.compareEvents()
			t.Logf("revision %d: %v", p.revision, p.seen)
			for _, kind := range []string{put.name, txn.name, rangeStream.name, revoke.name, compact.name, "events", "replays"} {
				require.NotZero(t, p.seen[kind], "the sequence has no %s", kind)
			}
		})
	}
}

// ECLI-1, for what random sequences do not reach.
func TestLargeRequestsGetTheResponsesOfEtcd(t *testing.T) {
	t.Parallel()
	p := newPair(t, 1)
	for _, path := range []string{"", "kv/put"} {
		tooLarge := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1600<<10)}
		require.Contains(t, p.do(call{method: put, request: tooLarge, path: path})["message"], "too large")
	}

	// 15 levels are the most that Holdfast accepts. Each level lowers the limit of 128 operations.
	for _, size := range []struct{ levels, ops int }{{1, 128}, {1, 129}, {15, 114}, {15, 115}} {
		r := &pb.TxnRequest{}
		for i := range size.ops {
			r.Success = append(r.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: fmt.Append(nil, "k", size.levels, i), Value: bytes.Repeat([]byte{byte(i)}, 9<<10)},
			}})
		}
		for range size.levels - 1 {
			r = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}}}
		}
		p.do(call{method: txn, request: r})
	}
	require.Equal(t, 2, p.seen[txn.name])

	// The values now take over 2 MiB, which is several pages, and more than one fragment.
	for _, m := range []method{rangeMethod, rangeStream} {
		p.do(call{method: m, request: &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), Limit: 230}})
	}
	for _, fragment := range []bool{false, true} {
		p.createWatch(&pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), PrevKv: true, Fragment: fragment})
	}
	p.do(call{method: deleteRange, request: &pb.DeleteRangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}})
	p.compareEvents()
	require.Equal(t, map[int64]bool{1: true}, same(p, "the watches with fragments", func(i int) map[int64]bool { return p.streams[i].fragmented }))
}
