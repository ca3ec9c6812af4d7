package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Taker takes a snapshot: the states of all partitions at one moment (CORE-20). It is
// single-threaded and deterministic, like Core. The shell sends the calls and passes on the
// answers.
//
// It first finds all leaders, so that writes are held back for two rounds only. Then each leader
// holds back writes and keeps its state, and when all have, each confirms that it still leads and
// still held them back.
type Taker struct {
	id      uint64
	phase   takerPhase
	parts   []*takerPart
	calls   []SnapshotCall
	waiting int
	failure string
}

// SnapshotCall is a request to the node at Address.
type SnapshotCall struct {
	Address string
	Request *kvpb.Request
	part    *takerPart
}

// SnapshotPart is the state of one partition. The node at Address keeps it.
type SnapshotPart struct {
	// Partition is 0 in an unsharded cluster.
	Partition uint64
	Address   string
	// Index is the log position of the state. No key in it has a version above Newest, and all
	// later writes have.
	Index, Newest uint64
	// HasTTLs is false if the node is too old to report the TTLs of keys.
	HasTTLs bool
}

type takerPart struct {
	SnapshotPart
	// replicas are the addresses to ask for the leader, next the one to ask next.
	replicas []string
	next     int
	tries    int
	taken    bool
}

type takerPhase uint8

const (
	findLeaders takerPhase = iota
	takeStates
	confirmStates
	giveUpStates
	snapshotDone
)

// maxFindTries times the number of replicas bounds the search for a leader.
const maxFindTries = 4

// NewTaker begins a snapshot of the cluster with a routing table. id is random. addresses are nodes
// of an unsharded cluster, whose table names none.
func NewTaker(id uint64, table *kvpb.RoutingTable, addresses []string) *Taker {
	t := &Taker{id: id}
	of := map[uint64]string{}
	for _, n := range table.Nodes {
		of[n.Node] = n.Address
	}
	for _, p := range table.Places {
		part := &takerPart{SnapshotPart: SnapshotPart{Partition: p.Partition}}
		for _, n := range append([]uint64{p.Leader}, p.Replicas...) {
			if a := of[n]; a != "" && !slices.Contains(part.replicas, a) {
				part.replicas = append(part.replicas, a)
			}
		}
		t.parts = append(t.parts, part)
	}
	if table.Partitions == 0 {
		t.parts = []*takerPart{{replicas: addresses}}
	}
	for _, p := range t.parts {
		t.find(p, "")
	}
	if len(t.parts) < int(table.Partitions) {
		t.fail("some partitions are not created yet")
	}
	t.advance()
	return t
}

// Calls returns the requests to send now.
func (t *Taker) Calls() []SnapshotCall {
	calls := t.calls
	t.calls = nil
	return calls
}

// Done returns the states, ascending by partition, or why there is no snapshot. done is false while
// calls are in progress.
func (t *Taker) Done() (parts []SnapshotPart, failure string, done bool) {
	if t.phase != snapshotDone {
		return nil, "", false
	}
	if t.failure != "" {
		return nil, t.failure, true
	}
	for _, p := range t.parts {
		parts = append(parts, p.SnapshotPart)
	}
	slices.SortFunc(parts, func(a, b SnapshotPart) int { return cmp.Compare(a.Partition, b.Partition) })
	return parts, "", true
}

func (t *Taker) call(p *takerPart, kind kvpb.RequestKind) {
	t.waiting++
	t.calls = append(t.calls, SnapshotCall{Address: p.Address, part: p, Request: &kvpb.Request{
		Kind: kind, Partition: p.Partition, Snapshot: t.id, SnapshotEnd: kind == kvpb.RequestKind_SNAPSHOT_SCAN,
	}})
}

// find asks the node at hint, or the next replica, whether it leads.
func (t *Taker) find(p *takerPart, hint string) {
	if p.tries++; len(p.replicas) == 0 || p.tries > maxFindTries*len(p.replicas) {
		t.fail(fmt.Sprintf("no leader of partition %d answers", p.Partition))
		return
	}
	if p.Address = hint; hint == "" {
		p.Address = p.replicas[p.next%len(p.replicas)]
		p.next++
	}
	t.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
}

// Answered handles the answer to a call, nil if there is none.
func (t *Taker) Answered(c *SnapshotCall, resp *kvpb.Response) {
	t.waiting--
	p, code := c.part, resp.GetCode()
	switch c.Request.Kind {
	case kvpb.RequestKind_SNAPSHOT_CONFIRM:
		switch {
		case t.phase == confirmStates && code != kvpb.Code_OK:
			t.fail(fmt.Sprintf("partition %d: %s", p.Partition, reasonOf(resp)))
		case t.phase != findLeaders, t.failure != "", code == kvpb.Code_SNAPSHOT_GONE: // a leader says this of an unknown snapshot
		case code == kvpb.Code_INVALID:
			t.fail(fmt.Sprintf("%s: %s (nodes of older versions have no snapshots)", c.Address, reasonOf(resp)))
		default:
			hint := resp.GetLeaderAddress()
			if hint == c.Address {
				hint = ""
			}
			t.find(p, hint)
		}
	case kvpb.RequestKind_SNAPSHOT_TAKE:
		if code == kvpb.Code_OK {
			p.taken, p.Index, p.Newest = true, resp.Index, resp.Newest
			p.HasTTLs = resp.HasTtls
		} else {
			t.fail(fmt.Sprintf("partition %d: %s", p.Partition, reasonOf(resp)))
		}
	}
	t.advance()
}

func reasonOf(resp *kvpb.Response) string {
	if resp == nil {
		return "no answer"
	}
	return cmp.Or(resp.Message, resp.Code.String())
}

// fail ends the attempt when all calls are answered. The first reason counts.
func (t *Taker) fail(why string) {
	t.failure = cmp.Or(t.failure, why)
}

// advance begins the next phase if no call is in progress.
func (t *Taker) advance() {
	if t.waiting > 0 || t.phase == snapshotDone {
		return
	}
	if t.failure != "" && t.phase != giveUpStates {
		// The nodes let writes pass again, and forget the states.
		t.phase = giveUpStates
		for _, p := range t.parts {
			if p.taken {
				t.call(p, kvpb.RequestKind_SNAPSHOT_SCAN)
			}
		}
		if t.waiting > 0 {
			return
		}
	}
	switch t.phase {
	case findLeaders:
		t.phase = takeStates
		for _, p := range t.parts {
			t.call(p, kvpb.RequestKind_SNAPSHOT_TAKE)
		}
	case takeStates:
		t.phase = confirmStates
		for _, p := range t.parts {
			t.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
		}
	default:
		t.phase = snapshotDone
	}
}
