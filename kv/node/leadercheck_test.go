package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// trio is a cluster of three nodes. leader leads the partitions in led, at least two.
type trio struct {
	nodes  []*rig
	leader *rig
	led    []uint64
	// lost reports whether a payload is dropped.
	lost func(packet) bool
}

func newTrio(t *testing.T) *trio {
	c := &trio{lost: func(packet) bool { return false }}
	var members []Member
	for id := env.NodeID(1); id <= 3; id++ {
		members = append(members, Member{ID: id, ClientAddress: fmt.Sprint("node", id)})
	}
	for _, m := range members {
		r := shard(t, 4)
		r.cfg.ID, r.cfg.Address, r.cfg.Members, r.disk = m.ID, m.ClientAddress, members, netsim.NewDisk(1, netsim.DiskConfig{})
		r.number = uint64(m.ID)
		require.NoError(t, r.start())
		c.nodes = append(c.nodes, r)
	}
	c.pass(10 * time.Second)
	for _, c.leader = range c.nodes {
		c.led = nil
		for r := range c.leader.n.Replicas() {
			if g := r.Group(); g != placement.MetaGroup && r.Raft().Role() == raft.Leader {
				c.led = append(c.led, uint64(g))
			}
		}
		if len(c.led) >= 2 {
			return c
		}
	}
	require.Fail(t, "of four partitions, no node leads two")
	return nil
}

// deliver passes on messages until there are none. No time passes.
func (c *trio) deliver() {
	for slices.ContainsFunc(c.nodes, func(r *rig) bool { return len(r.sent) > 0 }) {
		for _, r := range c.nodes {
			mail := r.sent
			r.sent = nil
			for _, e := range slices.DeleteFunc(mail, c.lost) {
				c.nodes[e.to-1].n.Receive(r.cfg.ID, e.payload)
				c.nodes[e.to-1].settle()
			}
		}
	}
}

func (c *trio) pass(d time.Duration) {
	for ; d > 0; d -= 10 * time.Millisecond {
		for _, r := range c.nodes {
			r.pass(10 * time.Millisecond)
		}
		c.deliver()
	}
}

// read has the leader receive reads in one turn: 1 stands for its first partition, 2 for the next.
func (c *trio) read(partitions ...int) (calls []*call) {
	r := c.leader
	for _, p := range partitions {
		req := reading(r.keyOf(c.led[p-1]))
		req.Partition = c.led[p-1]
		calls = append(calls, r.call(req))
	}
	r.settle()
	if r.armed <= r.now {
		r.n.Tick()
		r.settle()
	}
	return calls
}

// warm has the leader learn that the other nodes respond to leadership checks.
func (c *trio) warm() *trio {
	c.read(1, 2)
	c.deliver()
	return c
}

// traffic counts what the leader has sent since the last deliver.
func (c *trio) traffic() (checks, heartbeats int) {
	for _, e := range c.leader.sent {
		if envelope.KindOf(e.payload) == envelope.KindLeaderCheck {
			checks++
		} else if envelope.IsHeartbeat(e.payload) {
			heartbeats++
		}
	}
	return checks, heartbeats
}

func requireCodes(t *testing.T, code kvpb.Code, calls []*call) {
	t.Helper()
	for _, c := range calls {
		require.Equal(t, code, c.code())
	}
}

// Goal: NODE-24, a response repeats only the checks that hold for the node's own replicas.
func TestRoundsAreConfirmedByReplicasWithoutANewerTerm(t *testing.T) {
	r := formed(t, 2)
	response := func(checks []envelope.LeaderCheck) []envelope.LeaderCheck {
		r.sent = nil
		r.n.Receive(2, envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheck, checks))
		require.Len(t, r.sent, 1)
		require.Equal(t, env.NodeID(2), r.sent[0].to)
		d, err := envelope.Decode(r.sent[0].payload)
		require.NoError(t, err)
		require.Equal(t, envelope.KindLeaderCheckResponse, d.Kind)
		return d.Checks
	}
	term := r.n.Replica(1).Raft().Term()
	good := []envelope.LeaderCheck{{Group: 1, Generation: 0, Term: term, Round: 7}, {Group: 2, Generation: 0, Term: r.n.Replica(2).Raft().Term() + 1, Round: 8}}
	olderTerm, otherReplica, noGroup := envelope.LeaderCheck{Group: 1, Generation: 0, Term: term - 1, Round: 1}, envelope.LeaderCheck{Group: 1, Generation: 1, Term: term, Round: 2}, envelope.LeaderCheck{Group: 3, Generation: 0, Term: term, Round: 3}
	require.Equal(t, good, response(append([]envelope.LeaderCheck{olderTerm, otherReplica, noGroup}, good...)))
	r.n.Replica(1).Stop()
	require.Equal(t, good[1:], response(good))
	require.Equal(t, fmt.Sprintf("still-leader [group=2 term=%d round=8]", good[1].Term), envelope.DescribeLeaderChecks(r.sent[0].payload))
}

// Goal: the reads of all partitions need one check per node, and the reads that arrive meanwhile
// share the next one.
func TestPartitionsShareTheConfirmationOfReads(t *testing.T) {
	c := newTrio(t).warm()
	calls := c.read(1)
	calls = append(calls, c.read(2)...)
	calls = append(calls, c.read(1, 2)...)
	checks, heartbeats := c.traffic()
	require.Equal(t, 2, checks)
	require.Zero(t, heartbeats)
	requireCodes(t, kvpb.Code_CODE_UNSPECIFIED, calls)
	checks = 0
	c.lost = func(e packet) bool {
		require.False(t, envelope.KindOf(e.payload) == envelope.KindRaft)
		if envelope.KindOf(e.payload) == envelope.KindLeaderCheck {
			checks++
		}
		return false
	}
	c.deliver()
	requireCodes(t, kvpb.Code_OK, calls)
	require.Equal(t, 4, checks)
}

// Goal: NODE-24, a response confirms no read that arrived after its check was sent.
func TestOldResponsesConfirmNoReads(t *testing.T) {
	c := newTrio(t).warm()
	var response []byte
	c.lost = func(e packet) bool {
		if envelope.KindOf(e.payload) == envelope.KindLeaderCheckResponse {
			response = e.payload
		}
		return false
	}
	c.warm()
	require.NotNil(t, response)
	calls := c.read(1, 2)
	for _, r := range c.nodes {
		c.leader.n.Receive(r.cfg.ID, response)
	}
	c.leader.settle()
	requireCodes(t, kvpb.Code_CODE_UNSPECIFIED, calls)
}

// Goal: NODE-24, a response confirms only the groups that it names: a node leaves out those in
// which it has seen a newer term.
func TestResponsesConfirmOnlyTheGroupsThatTheyName(t *testing.T) {
	c := newTrio(t).warm()
	calls := c.read(1, 2)
	check := c.leader.sent[0]
	d, err := envelope.Decode(check.payload)
	require.NoError(t, err)
	require.Equal(t, envelope.KindLeaderCheck, d.Kind)
	require.Len(t, d.Checks, 2)
	first := slices.DeleteFunc(d.Checks, func(x envelope.LeaderCheck) bool { return uint64(x.Group) != c.led[0] })
	c.leader.n.Receive(check.to, envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheckResponse, first))
	c.leader.settle()
	requireCodes(t, kvpb.Code_OK, calls[:1])
	requireCodes(t, kvpb.Code_CODE_UNSPECIFIED, calls[1:])
}

// Goal: NODE-24, a lost check delays other partitions by maxHold, and its own until a heartbeat.
func TestReadsResumeAfterALostCheck(t *testing.T) {
	c := newTrio(t).warm()
	first := c.read(1)
	c.leader.sent = nil
	second := c.read(2)
	require.Empty(t, c.leader.sent)
	require.LessOrEqual(t, c.leader.armed, c.leader.now.Add(maxHold))
	c.leader.pass(maxHold)
	c.deliver()
	requireCodes(t, kvpb.Code_OK, second)
	c.pass(c.leader.cfg.HeartbeatInterval)
	requireCodes(t, kvpb.Code_OK, first)
}

// Goal: if too few nodes respond to checks, as with older versions, heartbeats confirm reads
// without delay. If enough nodes respond, no heartbeats are needed.
func TestHeartbeatsConfirmReadsWhereNodesIgnoreChecks(t *testing.T) {
	c := newTrio(t)
	c.lost = func(e packet) bool { return envelope.KindOf(e.payload) == envelope.KindLeaderCheck }
	readAtOnce := func() (heartbeats int) {
		calls := append(c.read(1), c.read(2)...)
		_, heartbeats = c.traffic()
		c.deliver()
		requireCodes(t, kvpb.Code_OK, calls)
		return heartbeats
	}
	c.warm().pass(c.leader.cfg.ElectionTimeout)
	require.Equal(t, 4, readAtOnce())

	old := c.leader.cfg.ID%3 + 1
	c.lost = func(e packet) bool { return envelope.KindOf(e.payload) == envelope.KindLeaderCheck && e.to == old }
	require.Equal(t, 4, readAtOnce())
	require.Zero(t, readAtOnce())
}

// Goal: NODE-3, held reads get a response when the node stops.
func TestHeldReadsEndWithTheNode(t *testing.T) {
	c := newTrio(t).warm()
	calls := append(c.read(1), c.read(2)...)
	require.Len(t, c.leader.n.checks.held, 1)
	c.leader.n.Stop()
	requireCodes(t, kvpb.Code_UNAVAILABLE, calls)
}
