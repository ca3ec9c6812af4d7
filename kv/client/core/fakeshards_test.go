package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// fakeShards is a model of a sharded cluster. Each partition has its own log on some of the nodes,
// and moves between them. Each node has a routing table, perhaps an old one.
type fakeShards struct {
	*links
	seed uint64
	// cluster is the id of the cluster. tags is set if key tags are enabled.
	cluster uint64
	tags    bool
	// strays are the nodes that were wiped and belong to another cluster now.
	strays []bool
	// parts are the logs by partition - 1. Their session ids overlap.
	parts []*fakeCluster
	// replicas are the nodes of each partition.
	replicas [][]int
	// tables are all versions so far. holds is the version of each node.
	tables []*kvpb.RoutingTable
	holds  []int
	// moved counts the epochs.
	moved uint64
	// nodeAt is the node at each endpoint.
	nodeAt []int
	// aborted are the numbers of aborted transactions.
	aborted map[number]bool
}

func newFakeShards(t *rapid.T, nodes, partitions int, window uint64) *fakeShards {
	f := &fakeShards{
		links: &links{t: t}, seed: rapid.Uint64Range(0, 3).Draw(t, "hashSeed"), holds: make([]int, nodes), replicas: make([][]int, partitions),
		cluster: 9, tags: rapid.Bool().Draw(t, "tags"), strays: make([]bool, nodes),
		aborted: map[number]bool{},
	}
	for range partitions {
		part := newFakeCluster(f.links, window)
		part.at = func(key []byte) *fakeCluster { return f.parts[f.partition(key)-1] }
		f.parts = append(f.parts, part)
	}
	for p := range f.parts {
		f.place(p)
	}
	f.publish()
	return f
}

// place moves a partition to other nodes, one of which may lead it.
func (f *fakeShards) place(p int) {
	nodes := make([]int, len(f.holds))
	for i := range nodes {
		nodes[i] = i
	}
	nodes = rapid.Permutation(nodes).Draw(f.t, "nodes")
	f.replicas[p] = nodes[:rapid.IntRange(1, min(3, len(nodes))).Draw(f.t, "replicas")]
	f.elect(p)
}

// elect makes a replica the leader, or none.
func (f *fakeShards) elect(p int) {
	f.parts[p].leader = -1
	if i := rapid.IntRange(-1, len(f.replicas[p])-1).Draw(f.t, "leader"); i >= 0 {
		f.parts[p].leader = f.replicas[p][i]
	}
}

// publish creates a new table of the current state. Nodes learn of it later.
func (f *fakeShards) publish() {
	f.moved++
	t := &kvpb.RoutingTable{Version: uint64(len(f.tables)) + 1, Partitions: uint32(len(f.parts)), Seed: f.seed, ClusterId: f.cluster, KeyTags: f.tags}
	for i := range f.holds {
		t.Nodes = append(t.Nodes, &kvpb.RoutingNode{Node: uint64(i) + 1, Address: fmt.Sprintf("addr%d", i)})
	}
	for p, nodes := range f.replicas {
		place := &kvpb.RoutingPartition{Partition: uint64(p) + 1, Epoch: f.moved, Leader: uint64(f.parts[p].leader + 1)}
		for _, n := range nodes {
			place.Replicas = append(place.Replicas, uint64(n)+1)
		}
		t.Places = append(t.Places, place)
	}
	f.tables = append(f.tables, t)
}

func (f *fakeShards) table(node int) *kvpb.RoutingTable { return f.tables[f.holds[node]] }

func (f *fakeShards) reply(fl flight, resp *kvpb.Response) {
	resp.Id, resp.Node = fl.req.Id, uint64(f.nodeAt[fl.ep])+1
	f.answers = append(f.answers, flight{ep: fl.ep, resp: resp})
}

// refuse responds with a rejection as a node does: with the version of its table and perhaps a
// leader hint.
func (f *fakeShards) refuse(fl flight, code kvpb.Code, hint int) {
	resp := &kvpb.Response{Code: code, TableVersion: f.table(f.nodeAt[fl.ep]).Version}
	if hint >= 0 {
		resp.LeaderNode, resp.LeaderAddress = uint64(hint)+1, fmt.Sprintf("addr%d", hint)
	}
	f.reply(fl, resp)
}

// receive handles a request. harsh adds rejections, losses and unknown outcomes.
func (f *fakeShards) receive(fl flight, harsh bool) {
	node := f.nodeAt[fl.ep]
	if f.strays[node] {
		f.receiveElsewhere(fl)
		return
	}
	if fl.req.Kind == kvpb.RequestKind_TABLE {
		switch {
		case harsh && rapid.IntRange(0, 3).Draw(f.t, "noTable") == 0:
			f.refuse(fl, kvpb.Code_UNAVAILABLE, -1)
		case harsh && rapid.IntRange(0, 5).Draw(f.t, "lostTable") == 0:
		default:
			f.reply(fl, &kvpb.Response{Code: kvpb.Code_OK, Table: proto.Clone(f.table(node)).(*kvpb.RoutingTable)})
		}
		return
	}
	p := int(fl.req.Partition) - 1
	leader := f.parts[p].leader
	hint := leader
	if harsh && rapid.Bool().Draw(f.t, "wrongHint") {
		hint = rapid.IntRange(-1, len(f.holds)-1).Draw(f.t, "hint")
	}
	reads := fl.req.Kind == kvpb.RequestKind_READ || fl.req.Kind == kvpb.RequestKind_SCAN
	switch {
	case !slices.Contains(f.replicas[p], node):
		f.refuse(fl, kvpb.Code_WRONG_PARTITION, hint)
		return
	case leader != node && !(reads && (fl.req.Stale || fl.req.Follower && leader >= 0)):
		f.refuse(fl, kvpb.Code_NOT_LEADER, hint)
		return
	}
	fate := 9
	if harsh && fl.req.Kind == kvpb.RequestKind_TXN && rapid.IntRange(0, 3).Draw(f.t, "abort") == 0 {
		f.abort(fl.req)
	}
	if harsh {
		fate = rapid.IntRange(0, 9).Draw(f.t, "fate")
	}
	switch fate {
	case 0:
		f.refuse(fl, kvpb.Code_OVERLOADED, -1)
	case 1:
		f.refuse(fl, kvpb.Code_UNAVAILABLE, -1)
	case 2: // nobody hears of it again, but the log may take it
		f.proposed = append(f.proposed, fl)
	case 3: // executed, the response is lost
		f.execute(fl.req)
	case 4:
		if !reads {
			f.proposed = append(f.proposed, fl)
		}
		f.reply(fl, &kvpb.Response{Code: kvpb.Code_OUTCOME_UNKNOWN})
	default:
		f.reply(fl, f.execute(fl.req))
	}
}

// receiveElsewhere responds like a node of another cluster.
func (f *fakeShards) receiveElsewhere(fl flight) {
	if fl.req.Kind != kvpb.RequestKind_TABLE {
		require.Equal(f.t, f.cluster, fl.req.ClusterId, "a request that does not say for which cluster it is")
		f.reply(fl, &kvpb.Response{Code: kvpb.Code_WRONG_CLUSTER})
		return
	}
	f.reply(fl, &kvpb.Response{Code: kvpb.Code_OK, Table: &kvpb.RoutingTable{
		Version: 99, Partitions: uint32(len(f.parts)), Seed: f.seed, ClusterId: f.cluster + 1, KeyTags: f.tags,
		Nodes: []*kvpb.RoutingNode{{Node: uint64(f.nodeAt[fl.ep]) + 1, Address: fmt.Sprintf("addr%d", f.nodeAt[fl.ep])}},
	}})
}

// abort uses up the number of a transaction, unless it is executed.
func (f *fakeShards) abort(req *kvpb.Request) {
	if s := f.parts[req.Partition-1].sessions[req.Session]; s != nil && req.Seq > s.floor && s.saved[req.Seq] == nil {
		s.saved[req.Seq] = &kvpb.Response{Code: kvpb.Code_ABORTED}
		f.aborted[number{sessionID{req.Partition, req.Session}, req.Seq}] = true
	}
}

func (f *fakeShards) execute(req *kvpb.Request) *kvpb.Response {
	part := f.parts[req.Partition-1]
	switch req.Kind {
	case kvpb.RequestKind_SCAN:
		resp := part.scan(req, rapid.IntRange(1, 3).Draw(f.t, "page"))
		resp.Partition = req.Partition
		return resp
	case kvpb.RequestKind_CLOSE_SESSION:
		delete(part.sessions, req.Session)
		return &kvpb.Response{Code: kvpb.Code_OK}
	}
	resp := part.execute(req)
	resp.Partition = req.Partition
	return resp
}

// scan returns a page of at most this many pairs.
func (f *fakeCluster) scan(req *kvpb.Request, page int) *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_OK, Index: f.index}
	if req.ScanLimit > 0 {
		page = min(page, int(req.ScanLimit))
	}
	for _, key := range slices.Sorted(maps.Keys(f.data)) {
		if !strings.HasPrefix(key, string(req.ScanPrefix)) || key <= string(req.ScanAfter) {
			continue
		}
		if len(resp.Pairs) == page {
			resp.More = true
			break
		}
		v := f.data[key]
		resp.Pairs = append(resp.Pairs, &kvpb.Pair{Key: []byte(key), Value: v.data, Version: v.version})
	}
	return resp
}

// partition is the partition of a key.
func (f *fakeShards) partition(key []byte) int {
	if f.tags {
		return hashing.TaggedPartition(f.seed, len(f.parts), key)
	}
	return hashing.Partition(f.seed, len(f.parts), key)
}

func (*fakeShards) logs(req *kvpb.Request) bool {
	return req.Session != 0 || req.Kind == kvpb.RequestKind_WRITE
}

// Parts of a MultiPut end before the whole does, and aborted transactions are retried.
func (f *fakeShards) completedWhenAcked(n number, tag string) bool {
	return !strings.Contains(tag, ".") && tag != "" && !f.aborted[n]
}
