package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// shardWorld is a core and its sharded cluster. All three parts share the links.
type shardWorld struct {
	*links
	*fakeShards
	*schedule
	specs map[string]Op
	// keyOf is the key of each written value.
	keyOf map[string]string
	// hung are endpoints that were closed by the core and not yet reported as closed.
	hung []int
	// twins: there are only batches over two keys that are written together.
	twins bool
	// walks are all scans. scans are those whose next page is due.
	walks, scans []*walk
}

// walk is a scan from its first to its last page.
type walk struct {
	prefix string
	cursor []byte
	seen   map[string]bool
	over   bool
}

// anchors are keys that exist from the beginning and are never deleted.
const anchors = 9

// anchor is one of them; some have a tag.
func anchor(i int) string {
	if i%3 == 0 {
		return fmt.Sprintf("{tag}anchor%d", i)
	}
	return fmt.Sprintf("anchor%d", i)
}

// keyNamed is a key that is written; some have a tag.
func keyNamed(i int) []byte {
	if i%2 == 0 {
		return fmt.Appendf(nil, "{tag}key%d", i)
	}
	return fmt.Appendf(nil, "key%d", i)
}

// newShardWorld has 1 to 5 nodes. If cramped, the core may have too few endpoints for all of them.
func newShardWorld(t *rapid.T, cramped bool) *shardWorld {
	nodes := rapid.IntRange(1, 5).Draw(t, "nodes")
	configured := rapid.IntRange(1, nodes).Draw(t, "endpoints")
	cfg := Config{
		Endpoints: configured, Seed: rapid.Uint64().Draw(t, "seed"), Sharded: true,
		MaxEndpoints:   nodes + rapid.IntRange(0, 2).Draw(t, "moreEndpoints"),
		AttemptTimeout: 100, RetryBackoffMin: 5, RetryBackoffMax: 80, EndpointIdle: 250,
		MaxOutstanding: rapid.IntRange(1, 12).Draw(t, "outstanding"), MaxQueued: rapid.IntRange(0, 6).Draw(t, "queued"),
		SessionWindow: rapid.IntRange(1, 8).Draw(t, "window"), KeepAlive: 2048, MaxBatch: rapid.IntRange(3, 5).Draw(t, "batch"),
		LargeBytes: rapid.SampledFrom([]int{0, 1}).Draw(t, "large"),
	}
	if cramped {
		cfg.MaxEndpoints = rapid.IntRange(configured, nodes).Draw(t, "maxEndpoints")
	}
	if rapid.Bool().Draw(t, "oftenIdle") {
		cfg.KeepAlive = 128
	}
	for i := range configured {
		cfg.Addresses = append(cfg.Addresses, fmt.Sprintf("addr%d", i))
	}
	shards := newFakeShards(t, nodes, rapid.IntRange(1, 4).Draw(t, "partitions"), rapid.Uint64Range(1, 8).Draw(t, "serverWindow"))
	w := &shardWorld{
		links: shards.links, fakeShards: shards, schedule: newSchedule(cfg, shards, shards.links),
		specs: map[string]Op{}, keyOf: map[string]string{},
	}
	for i := range configured {
		w.nodeAt, w.up = append(w.nodeAt, i), append(w.up, false)
	}
	for i := range anchors {
		key := anchor(i)
		w.keyOf["of "+key] = key
		w.parts[w.partition([]byte(key))-1].data[key] = fakeValue{data: []byte("of " + key), version: 1}
	}
	return w
}

// write is a random item with a unique value, or a unique key to delete.
func (w *shardWorld) write(tag string) Item {
	it := Item{Kind: Put, Key: keyNamed(rapid.IntRange(0, 5).Draw(w.t, "key")), Value: []byte(tag)}
	w.keyOf[tag] = string(it.Key)
	return it
}

// spec is a random operation.
func (w *shardWorld) spec(tag string) Op {
	it := w.write(tag)
	op := Op{
		Kind: Kind(rapid.IntRange(int(Put), int(MultiPut)).Draw(w.t, "kind")), Key: it.Key, Value: it.Value,
		ExpectVersion: 1, ExpectValue: []byte("of anchor1"), Stale: rapid.Bool().Draw(w.t, "stale"),
		NoSession: rapid.IntRange(0, 3).Draw(w.t, "noSession") == 0,
	}
	op.Follower = !op.Stale && rapid.Bool().Draw(w.t, "follower")
	if w.twins {
		op.Kind, op.NoSession = Batch, false
	}
	switch op.Kind {
	case Delete:
		op.Key = []byte(tag)
	case Batch:
		op.Items = []Item{it, w.write(tag + "+")}
		op.Items[1].Kind = PutIfAbsent
		if w.twins || rapid.Bool().Draw(w.t, "twins") {
			op.Stale, op.Items = false, w.onTwins(tag, it)
		}
	case MultiGet:
		for i := range rapid.IntRange(1, 8).Draw(w.t, "items") {
			op.Items = append(op.Items, Item{Kind: Get, Key: []byte(anchor(i))})
		}
	case MultiPut:
		for i := range rapid.IntRange(1, 8).Draw(w.t, "items") {
			value := fmt.Sprintf("%s.%d", tag, i)
			it := Item{Kind: Put, Key: keyNamed(i), Value: []byte(value)}
			w.keyOf[value] = string(it.Key)
			if rapid.IntRange(0, 3).Draw(w.t, "erase") == 0 {
				it.Kind, it.Key = Delete, []byte(value)
			}
			op.Items = append(op.Items, it)
		}
	}
	return op
}

// onTwins are items that write two keys together, or read them.
func (w *shardWorld) onTwins(tag string, first Item) []Item {
	items := []Item{{Kind: Get, Key: []byte("twin1")}, {Kind: Get, Key: []byte("twin2")}}
	kind := rapid.SampledFrom([]Kind{Get, Put, Delete}).Draw(w.t, "onTwins")
	if kind == Get {
		return items
	}
	for i := range items {
		items[i].Kind = kind
		if kind == Put {
			items[i].Value = fmt.Appendf(nil, "%s/%d", tag, i)
			w.keyOf[string(items[i].Value)] = string(items[i].Key)
		}
	}
	return append([]Item{first}, items...)
}

func (w *shardWorld) submit() {
	w.serial++
	tag := fmt.Sprintf("op%d", w.serial)
	op := w.spec(tag)
	op.Tag = tag
	if rapid.Bool().Draw(w.t, "hasDeadline") {
		op.Deadline = env.Instant(w.now + rapid.Int64Range(0, 400).Draw(w.t, "deadline"))
	}
	w.specs[tag] = op
	w.open[w.c.Submit(w.instant(), op)] = tag
}

// turn requests a page of a scan: the first or the next one.
func (w *shardWorld) turn(s *walk) {
	op := Op{
		Kind: Scan, Prefix: []byte(s.prefix), Cursor: s.cursor, Limit: rapid.IntRange(0, 2).Draw(w.t, "limit"), Tag: s,
		Stale: rapid.IntRange(0, 3).Draw(w.t, "staleScan") == 0, Deadline: env.Instant(w.now + 500),
	}
	op.Follower = !op.Stale && rapid.Bool().Draw(w.t, "followerScan")
	w.c.Submit(w.instant(), op)
}

// turned receives a page, and requests the next one or the same one again.
func (w *shardWorld) turned(s *walk, d *Completion) {
	if d.Outcome == OK {
		w.checkPairs(s, d.Result.Pairs)
		if w.tags && strings.HasPrefix(s.prefix, "{tag}") {
			require.Equal(w.t, uint64(w.partition([]byte("{tag}"))), d.Result.Partition, "CORE-17: only one partition has them")
		}
		s.cursor = d.Result.Cursor
		s.over = s.cursor == nil
	} else {
		require.NotEqual(w.t, Unknown, d.Outcome, "a read is never unknown")
		require.Contains(w.t, []Reason{ReasonDeadline, ReasonOverloaded, ReasonClosed, ReasonWrongCluster}, d.Err.Reason, "%v", d.Err)
		s.over = d.Err.Reason == ReasonClosed
		if s.over {
			s.seen = nil
		}
	}
	if !s.over {
		w.scans = append(w.scans, s)
	}
}

func (w *shardWorld) checkPairs(s *walk, pairs []Pair) {
	for _, p := range pairs {
		require.True(w.t, strings.HasPrefix(string(p.Key), s.prefix))
		require.False(w.t, s.seen[string(p.Key)], "CORE-17: %s came twice", p.Key)
		require.Equal(w.t, w.keyOf[string(p.Value)], string(p.Key))
		s.seen[string(p.Key)] = true
	}
}

// pump executes the output and checks what can be checked immediately.
func (w *shardWorld) pump() {
	require.NoError(w.t, w.c.CheckInvariants())
	out := w.c.Output()
	for _, d := range out.Dials {
		node, err := strconv.Atoi(strings.TrimPrefix(d.Address, "addr"))
		require.NoError(w.t, err)
		if d.Endpoint == len(w.up) {
			w.up, w.nodeAt = append(w.up, false), append(w.nodeAt, 0)
		}
		require.NotContains(w.t, w.hung, d.Endpoint, "CORE-16: dialled before it was closed")
		w.nodeAt[d.Endpoint] = node
	}
	for _, ep := range out.Hangups {
		require.GreaterOrEqual(w.t, ep, w.c.cfg.Endpoints, "CORE-16: a configured endpoint is hung up")
		w.hung = append(w.hung, ep)
	}
	for _, d := range out.Done {
		if s, ok := d.Tag.(*walk); ok {
			w.turned(s, &d)
		} else {
			w.complete(d)
		}
	}
	for _, s := range out.Sends {
		require.NotContains(w.t, w.hung, s.Endpoint, "CORE-16: sent to an endpoint that is hung up")
		req := s.Request
		for _, op := range req.Ops {
			require.True(w.t, w.partition(op.Key) == int(req.Partition) || req.Kind == kvpb.RequestKind_TXN, "CORE-11: %s sent to another partition", op.Key)
		}
		w.send(s)
	}
}

// close reports an endpoint as closed: nothing more comes from it.
func (w *shardWorld) close(ep int) {
	w.hung = slices.DeleteFunc(w.hung, func(e int) bool { return e == ep })
	w.disconnect(ep)
	w.answers = slices.DeleteFunc(w.answers, func(fl flight) bool { return fl.ep == ep })
	w.c.Closed(w.instant(), ep)
}

// connect connects an endpoint, unless its number is currently unused.
func (w *shardWorld) connect(ep int) {
	if w.up[ep] {
		return // the shell reports each connection once
	}
	w.up[ep] = !w.c.endpoints.all[ep].hungUp
	w.c.Connected(w.instant(), ep)
}
