package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// trio is a cluster of three nodes. leader leads the partitions in led, at least two.
type trio struct {
	nodes  []*rig
	leader *rig
	led    []uint64
	// lost tells whether a payload is dropped.
	lost func(envelope) bool
}

func newTrio(t *testing.T) *trio {
	c := &trio{lost: func(envelope) bool { return false }}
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

// warm has the leader learn that the others answer.
func (c *trio) warm() *trio {
	c.read(1, 2)
	c.deliver()
	return c
}

// traffic counts what the leader has sent since the last deliver.
func (c *trio) traffic() (questions, heartbeats int) {
	for _, e := range c.leader.sent {
		if isA(e.payload, kindReadQuestion) {
			questions++
		} else if IsHeartbeat(e.payload) {
			heartbeats++
		}
	}
	return questions, heartbeats
}

func requireCodes(t *testing.T, code kvpb.Code, calls []*call) {
	t.Helper()
	for _, c := range calls {
		require.Equal(t, code, c.code())
	}
}

// Goal: NODE-24, an answer repeats only what is true of the node's own replicas.
func TestRoundsAreConfirmedByReplicasWithoutANewerTerm(t *testing.T) {
	r := formed(t, 2)
	answer := func(about []roundQuestion) []roundQuestion {
		r.sent = nil
		r.n.Receive(2, appendRounds(nil, kindReadQuestion, about))
		require.Len(t, r.sent, 1)
		require.Equal(t, env.NodeID(2), r.sent[0].to)
		d, err := decode(r.sent[0].payload)
		require.NoError(t, err)
		require.Equal(t, byte(kindReadAnswer), d.kind)
		return d.rounds
	}
	term := r.n.Replica(1).Raft().Term()
	good := []roundQuestion{{1, 0, readRound{term, 7}}, {2, 0, readRound{r.n.Replica(2).Raft().Term() + 1, 8}}}
	olderTerm, otherReplica, noGroup := roundQuestion{1, 0, readRound{term - 1, 1}}, roundQuestion{1, 1, readRound{term, 2}}, roundQuestion{3, 0, readRound{term, 3}}
	require.Equal(t, good, answer(append([]roundQuestion{olderTerm, otherReplica, noGroup}, good...)))
	r.n.Replica(1).Stop()
	require.Equal(t, good[1:], answer(good))
	require.Equal(t, fmt.Sprintf("still-leader [group=2 term=%d round=8]", good[1].term), DescribeRounds(r.sent[0].payload))
}

// Goal: the reads of all partitions need one question to each node, and those that come meanwhile
// share the next one.
func TestPartitionsShareTheConfirmationOfReads(t *testing.T) {
	c := newTrio(t).warm()
	calls := c.read(1)
	calls = append(calls, c.read(2)...)
	calls = append(calls, c.read(1, 2)...)
	questions, heartbeats := c.traffic()
	require.Equal(t, 2, questions)
	require.Zero(t, heartbeats)
	requireCodes(t, kvpb.Code_CODE_UNSPECIFIED, calls)
	questions = 0
	c.lost = func(e envelope) bool {
		if require.False(t, isRaft(e.payload)); isA(e.payload, kindReadQuestion) {
			questions++
		}
		return false
	}
	c.deliver()
	requireCodes(t, kvpb.Code_OK, calls)
	require.Equal(t, 4, questions)
}

// Goal: NODE-24, an answer confirms no read that came after its question.
func TestOldAnswersConfirmNoReads(t *testing.T) {
	c := newTrio(t).warm()
	var answer []byte
	c.lost = func(e envelope) bool {
		if isA(e.payload, kindReadAnswer) {
			answer = e.payload
		}
		return false
	}
	c.warm()
	require.NotNil(t, answer)
	calls := c.read(1, 2)
	for _, r := range c.nodes {
		c.leader.n.Receive(r.cfg.ID, answer)
	}
	c.leader.settle()
	requireCodes(t, kvpb.Code_CODE_UNSPECIFIED, calls)
}

// Goal: NODE-24, an answer confirms only the groups that it names: a node leaves out those in which
// it has seen a newer term.
func TestAnswersConfirmOnlyTheGroupsThatTheyName(t *testing.T) {
	c := newTrio(t).warm()
	calls := c.read(1, 2)
	question := c.leader.sent[0]
	d, err := decode(question.payload)
	require.NoError(t, err)
	require.Equal(t, byte(kindReadQuestion), d.kind)
	require.Len(t, d.rounds, 2)
	first := slices.DeleteFunc(d.rounds, func(x roundQuestion) bool { return uint64(x.group) != c.led[0] })
	c.leader.n.Receive(question.to, appendRounds(nil, kindReadAnswer, first))
	c.leader.settle()
	requireCodes(t, kvpb.Code_OK, calls[:1])
	requireCodes(t, kvpb.Code_CODE_UNSPECIFIED, calls[1:])
}

// Goal: NODE-24, a lost question delays other partitions for maxHold, its own until a heartbeat.
func TestReadsGoOnAfterALostQuestion(t *testing.T) {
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

// Goal: where too few nodes answer, as older versions, heartbeats confirm reads without delay. With
// enough of them no heartbeats are needed.
func TestHeartbeatsConfirmReadsWhereNodesDoNotAnswer(t *testing.T) {
	c := newTrio(t)
	c.lost = func(e envelope) bool { return isA(e.payload, kindReadQuestion) }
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
	c.lost = func(e envelope) bool { return isA(e.payload, kindReadQuestion) && e.to == old }
	require.Equal(t, 4, readAtOnce())
	require.Zero(t, readAtOnce())
}

// Goal: NODE-3, reads that are held back are answered when the node stops.
func TestHeldReadsEndWithTheNode(t *testing.T) {
	c := newTrio(t).warm()
	calls := append(c.read(1), c.read(2)...)
	require.Len(t, c.leader.n.rounds.held, 1)
	c.leader.n.Stop()
	requireCodes(t, kvpb.Code_UNAVAILABLE, calls)
}
