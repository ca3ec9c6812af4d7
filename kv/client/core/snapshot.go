package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// SnapshotCoordinator is the state machine that takes a cluster snapshot: the state of all
// partitions at a single point in time (CORE-20). Like Core, it is single-threaded and
// deterministic. The shell sends its calls and delivers the responses.
//
// It first finds all leaders, so that writes are paused for only two round trips. Then each leader
// raises a write barrier and takes an engine snapshot. When all have done so, each confirms that it
// is still the leader and that its barrier was still in place.
type SnapshotCoordinator struct {
	id      uint64
	phase   snapshotPhase
	parts   []*coordinatedPart
	calls   []SnapshotCall
	waiting int
	failure string
}

// SnapshotCall is a request to the node at Address.
type SnapshotCall struct {
	Address string
	Request *kvpb.Request
	part    *coordinatedPart
}

// SnapshotPart describes one partition of a cluster snapshot. The node at Address holds its data.
type SnapshotPart struct {
	// Partition is 0 in an unsharded cluster.
	Partition uint64
	Address   string
	// Index is the log index of the partition's state. No key in that state has a version above
	// Newest, and every later write does.
	Index, Newest uint64
	// HasTTLs is false if the node is too old to report the TTLs of keys.
	HasTTLs bool
	// HasKeyspaces is set if the partition has keyspaces of etcd's API.
	HasKeyspaces bool
	// OmittedKeyspaces names the keyspaces that the snapshot lacks because they are being imported
	// or restored, separated by spaces.
	OmittedKeyspaces string
}

type coordinatedPart struct {
	SnapshotPart
	// replicas are the addresses to ask for the leader, and next is the round-robin position among
	// them.
	replicas []string
	next     int
	tries    int
	taken    bool
}

type snapshotPhase uint8

const (
	findLeaders snapshotPhase = iota
	takeStates
	confirmStates
	releaseStates
	snapshotDone
)

// The search for a leader gives up after maxFindTries attempts per replica.
const maxFindTries = 4

// NewSnapshotCoordinator starts a snapshot of the cluster that table describes. id must be random.
// addresses are the nodes to use for an unsharded cluster, whose table lists none.
func NewSnapshotCoordinator(id uint64, table *kvpb.RoutingTable, addresses []string) *SnapshotCoordinator {
	s := &SnapshotCoordinator{id: id}
	of := map[uint64]string{}
	for _, n := range table.Nodes {
		of[n.Node] = n.Address
	}
	for _, p := range table.Places {
		part := &coordinatedPart{SnapshotPart: SnapshotPart{Partition: p.Partition}}
		for _, n := range append([]uint64{p.Leader}, p.Replicas...) {
			if a := of[n]; a != "" && !slices.Contains(part.replicas, a) {
				part.replicas = append(part.replicas, a)
			}
		}
		s.parts = append(s.parts, part)
	}
	if table.Partitions == 0 {
		s.parts = []*coordinatedPart{{replicas: addresses}}
	}
	for _, p := range s.parts {
		s.find(p, "")
	}
	if len(s.parts) < int(table.Partitions) {
		s.fail("some partitions are not created yet")
	}
	s.advance()
	return s
}

// Taker is an alias of SnapshotCoordinator.
type Taker = SnapshotCoordinator

// NewTaker is an alias of NewSnapshotCoordinator.
func NewTaker(id uint64, table *kvpb.RoutingTable, addresses []string) *SnapshotCoordinator {
	return NewSnapshotCoordinator(id, table, addresses)
}

// Calls returns the requests to send now.
func (s *SnapshotCoordinator) Calls() []SnapshotCall {
	calls := s.calls
	s.calls = nil
	return calls
}

// Done returns the parts of the snapshot in ascending partition order, or the reason why the
// snapshot failed. done is false while calls are in progress.
func (s *SnapshotCoordinator) Done() (parts []SnapshotPart, failure string, done bool) {
	if s.phase != snapshotDone {
		return nil, "", false
	}
	if s.failure != "" {
		return nil, s.failure, true
	}
	for _, p := range s.parts {
		parts = append(parts, p.SnapshotPart)
	}
	slices.SortFunc(parts, func(a, b SnapshotPart) int { return cmp.Compare(a.Partition, b.Partition) })
	return parts, "", true
}

func (s *SnapshotCoordinator) call(p *coordinatedPart, kind kvpb.RequestKind) {
	s.waiting++
	s.calls = append(s.calls, SnapshotCall{Address: p.Address, part: p, Request: &kvpb.Request{
		Kind: kind, Partition: p.Partition, Snapshot: s.id, SnapshotEnd: kind == kvpb.RequestKind_SNAPSHOT_SCAN,
	}})
}

// find asks the node at hint, or else the next replica, whether it is the leader.
func (s *SnapshotCoordinator) find(p *coordinatedPart, hint string) {
	p.tries++
	if len(p.replicas) == 0 || p.tries > maxFindTries*len(p.replicas) {
		s.fail(fmt.Sprintf("no leader of partition %d responds", p.Partition))
		return
	}
	p.Address = hint
	if hint == "" {
		p.Address = p.replicas[p.next%len(p.replicas)]
		p.next++
	}
	s.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
}

// Answered consumes the response to a call, which is nil if there was none.
func (s *SnapshotCoordinator) Answered(c *SnapshotCall, resp *kvpb.Response) {
	s.waiting--
	p, code := c.part, resp.GetCode()
	switch c.Request.Kind {
	case kvpb.RequestKind_SNAPSHOT_CONFIRM:
		switch {
		case s.phase == confirmStates && code != kvpb.Code_OK:
			s.fail(fmt.Sprintf("partition %d: %s", p.Partition, reasonOf(resp)))
		case s.phase != findLeaders, s.failure != "", code == kvpb.Code_SNAPSHOT_GONE: // only a leader reports SNAPSHOT_GONE
		case code == kvpb.Code_INVALID:
			s.fail(fmt.Sprintf("%s: %s (nodes of older versions do not support snapshots)", c.Address, reasonOf(resp)))
		default:
			hint := resp.GetLeaderAddress()
			if hint == c.Address {
				hint = ""
			}
			s.find(p, hint)
		}
	case kvpb.RequestKind_SNAPSHOT_TAKE:
		if code == kvpb.Code_OK {
			p.taken, p.Index, p.Newest = true, resp.Index, resp.Newest
			p.HasTTLs, p.HasKeyspaces = resp.HasTtls, resp.HasKeyspaces
			p.OmittedKeyspaces = strings.Join(resp.OmittedKeyspaces, " ")
		} else {
			s.fail(fmt.Sprintf("partition %d: %s", p.Partition, reasonOf(resp)))
		}
	}
	s.advance()
}

func reasonOf(resp *kvpb.Response) string {
	if resp == nil {
		return "no response"
	}
	return cmp.Or(resp.Message, resp.Code.String())
}

// fail makes the snapshot fail once all calls have returned. The first reason is kept.
func (s *SnapshotCoordinator) fail(why string) {
	s.failure = cmp.Or(s.failure, why)
}

// advance starts the next phase if no call is in progress.
func (s *SnapshotCoordinator) advance() {
	if s.waiting > 0 || s.phase == snapshotDone {
		return
	}
	if s.failure != "" && s.phase != releaseStates {
		// Make the nodes resume writes and release their engine snapshots.
		s.phase = releaseStates
		for _, p := range s.parts {
			if p.taken {
				s.call(p, kvpb.RequestKind_SNAPSHOT_SCAN)
			}
		}
		if s.waiting > 0 {
			return
		}
	}
	switch s.phase {
	case findLeaders:
		s.phase = takeStates
		for _, p := range s.parts {
			s.call(p, kvpb.RequestKind_SNAPSHOT_TAKE)
		}
	case takeStates:
		s.phase = confirmStates
		for _, p := range s.parts {
			s.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
		}
	default:
		s.phase = snapshotDone
	}
}
