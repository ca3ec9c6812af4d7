package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// learner has one configured endpoint, a, and knows tableOf(1, n, n).
type learner struct {
	*script
	n int
}

func newLearner(t *testing.T, n int, change func(*Config)) *learner {
	l := &learner{script: askScript(t, 1, change), n: n}
	l.get(1)
	l.answerTable(l.next(), tableOf(1, n, n))
	return l
}

func (l *learner) answerTable(to Send, table *kvpb.RoutingTable) {
	l.c.Response(l.now, to.Endpoint, &kvpb.Response{Id: to.Request.Id, Code: kvpb.Code_OK, Node: 1, Table: table})
	l.take()
}

func (l *learner) get(partition int) {
	l.submit(Op{Kind: Get, Key: keyIn(l.n, partition, 0)})
}

// dialled returns the addresses dialled since the last call.
func (l *learner) dialled() []Dial {
	out := l.dials
	l.dials = nil
	return out
}

// serve responds to all requests. Nodes other than the leader reject them.
func (l *learner) serve() {
	for len(l.sent) > 0 {
		sent := l.next()
		resp := found()
		if leader := 'a' + rune(sent.Request.Partition-1)%rune(l.n); l.c.endpoints.all[sent.Endpoint].address != string(leader) {
			resp = &kvpb.Response{Code: kvpb.Code_NOT_LEADER}
		}
		l.answer(sent, resp)
	}
}

// settle serves until nothing is left.
func (l *learner) settle() {
	for range 100 {
		l.serve()
		if l.c.Pending() == 0 {
			return
		}
		l.wait(time.Second / 10)
	}
	require.Fail(l.t, "operations are left")
}

// CORE-16: a node of the table is dialled when one of its partitions is used, and not before. The
// operation goes there when it is connected.
func TestNodesAreDialledWhenTheyAreNeeded(t *testing.T) {
	l := newLearner(t, 5, nil)
	require.Empty(t, l.dialled(), "a leads partition 1")
	l.serve()
	l.get(3)
	require.Equal(t, []Dial{{Endpoint: 1, Address: "c"}, {Endpoint: 2, Address: "d"}}, l.dialled(), "c leads, and there is no connection")
	asked := l.next()
	require.Zero(t, asked.Endpoint, "better than nothing")
	l.answer(asked, &kvpb.Response{Code: kvpb.Code_OVERLOADED})
	l.connect(1)
	l.wait(time.Second)
	require.Equal(t, 1, l.next().Endpoint)
	require.Empty(t, l.dialled())
	require.Empty(t, l.hangups)
	l.submit(Op{Kind: Get, Key: keyIn(5, 1, 0), Follower: true})
	require.Equal(t, []Dial{{Endpoint: 3, Address: "b"}}, l.dialled(), "it could answer as well")
}

// CORE-16: a learned endpoint is closed after a long idle time, a configured one never. A number is
// reused only after it was reported closed, and the node is dialled again when it is needed.
func TestIdleEndpointsAreHungUp(t *testing.T) {
	l := newLearner(t, 3, nil)
	l.serve()
	l.get(2)
	require.Equal(t, []Dial{{Endpoint: 1, Address: "b"}, {Endpoint: 2, Address: "c"}}, l.dialled())
	l.connect(1)
	for range 6 {
		l.settle()
		l.wait(time.Minute)
		l.get(1)
		l.get(2)
	}
	l.settle()
	require.Equal(t, []int{2}, l.hangups, "nothing was sent to c")
	require.Empty(t, l.dialled(), "b leads, so c is not needed")
	l.c.Disconnected(l.now, 2, nil)
	l.c.Connected(l.now, 2) // of the old link: too late
	l.c.Response(l.now, 2, &kvpb.Response{Node: 3})
	l.get(3)
	require.Equal(t, []Dial{{Endpoint: 3, Address: "c"}}, l.dialled(), "number 2 is not closed yet")
	l.c.Closed(l.now, 2)
	l.c.Closed(l.now, 2)
	l.connect(3)
	l.settle()
	l.wait(time.Hour)
	require.Equal(t, []int{2, 1, 3}, l.hangups)
	require.True(t, l.c.endpoints.all[0].connected)
	require.Equal(t, env.Never, l.c.Deadline())
	l.get(2)
	require.Equal(t, []Dial{{Endpoint: 2, Address: "b"}}, l.dialled()[:1])
}

// CORE-16: an endpoint with a request in flight is not idle.
func TestBusyEndpointIsNotHungUp(t *testing.T) {
	l := newLearner(t, 2, func(c *Config) { c.EndpointIdle = time.Second })
	l.serve()
	l.get(2)
	l.connect(1)
	l.settle()
	l.submit(Op{Kind: Put, Key: keyIn(2, 2, 0), NoSession: true, Deadline: l.now.Add(time.Minute)})
	require.Equal(t, 1, l.next().Endpoint)
	l.wait(30 * time.Second)
	require.Empty(t, l.hangups)
	l.wait(31 * time.Second)
	require.Equal(t, []int{1}, l.hangups)
}

// CORE-8, CORE-16: without room for another endpoint the one that was idle longest is closed, if it
// was idle for a while. Operations without an endpoint continue when there is room.
func TestUnusedEndpointMakesRoom(t *testing.T) {
	l := newLearner(t, 4, func(c *Config) { c.MaxEndpoints = 3 })
	l.serve()
	l.get(2) // on b and c
	l.connect(1)
	l.settle()
	l.get(3) // on c and d
	l.connect(2)
	l.settle()
	require.Len(t, l.dialled(), 2)
	l.get(4) // on d and a
	require.Empty(t, l.hangups, "b and c were used just now")
	l.wait(time.Second)
	l.get(3)
	l.serve()
	l.wait(time.Second)
	require.Equal(t, []int{1}, l.hangups, "it was not used for longest")
	require.Empty(t, l.dialled(), "not before it is closed")
	l.c.Disconnected(l.now, 0, nil)
	l.c.Disconnected(l.now, 2, nil)
	l.take()
	require.Equal(t, 1, l.c.ops.lists[parked].n)
	l.c.Closed(l.now, 1)
	l.take()
	require.Equal(t, []Dial{{Endpoint: 1, Address: "d"}}, l.dialled())
	l.sent = nil
	l.connect(1)
	l.settle()
}

// A node is found at its new address, and one that left the table is asked last.
func TestNodesThatMoveAndLeave(t *testing.T) {
	l := newLearner(t, 4, nil)
	for p := range 4 {
		l.get(p + 1)
	}
	for ep := 1; ep < 4; ep++ {
		l.connect(ep)
	}
	l.settle()
	for ep := range 4 {
		l.c.Response(l.now, ep, &kvpb.Response{Node: uint64(ep) + 1})
	}
	l.dials, l.done = nil, nil
	table := tableOf(2, 4, 4)
	table.Nodes[2].Address = "moved"
	table.Nodes = table.Nodes[:3] // d is gone
	table.Places[1] = &kvpb.RoutingPartition{Partition: 2, Epoch: 2, Replicas: []uint64{3}}
	table.Places[3] = &kvpb.RoutingPartition{Partition: 4, Epoch: 2, Replicas: []uint64{1}}
	l.c.Disconnected(l.now, 2, nil)
	l.requestTable()
	l.answerTable(l.next(), table)
	l.get(2)
	require.Equal(t, []Dial{{Endpoint: 4, Address: "moved"}}, l.dialled())
	l.sent = nil
	l.connect(4)
	for _, ep := range []int{0, 1} {
		require.False(t, l.c.endpoints.all[ep].unlisted)
	}
	require.True(t, l.c.endpoints.all[3].unlisted)
	for range 8 { // requests for the table go to the endpoints in turn
		l.requestTable()
		ask := l.next()
		require.NotEqual(t, 3, ask.Endpoint, "it left: only if there is nobody else")
		l.answerTable(ask, table)
		l.sent = nil
	}
}

// CORE-16: a late response from a closed endpoint counts, but does not make it the leader.
func TestLateResponseFromAHungUpEndpoint(t *testing.T) {
	l := newLearner(t, 2, func(c *Config) { c.EndpointIdle = time.Second })
	l.serve()
	l.get(2)
	l.connect(1)
	l.settle()
	l.get(2)
	late := l.next()
	require.Equal(t, 1, late.Endpoint)
	l.wait(time.Second)
	require.Equal(t, []int{1}, l.hangups)
	resp := found()
	resp.Id, resp.Node = late.Request.Id, 2
	l.done = nil
	l.c.Response(l.now, 1, resp)
	l.take()
	require.Equal(t, OK, l.completion().Outcome)
	require.Equal(t, -1, l.c.LeaderOf(2))
	require.Zero(t, l.c.endpoints.all[1].node)
}

// Without addresses, as in a simulation, the nodes of the table are found by their ids.
func TestNodesAreFoundById(t *testing.T) {
	for _, given := range []bool{true, false} {
		s := askScript(t, 3, func(c *Config) {
			c.Addresses = nil
			if given {
				c.Nodes = []uint64{1, 2, 3}
			}
		})
		if !given {
			for ep := range 3 {
				s.c.Response(s.now, ep, &kvpb.Response{Node: uint64(ep) + 1})
			}
		}
		s.submit(Op{Kind: Get, Key: keyIn(3, 2, 0)})
		s.answerTable(s.next(), tableOf(1, 3, 3))
		require.Equal(t, 1, s.next().Endpoint)
		require.Empty(t, s.c.Output().Dials)
	}
	require.ErrorContains(t, Config{Endpoints: 2, Nodes: []uint64{1}}.Check(), "1 node ids for 2 endpoints")
	require.ErrorContains(t, Config{Endpoints: 2, Sharded: true, Partition: 3}.Check(), "omit it")
}

// CORE-19: operations end at once when no endpoint accepts the client, and resume as soon as one
// does.
func TestOperationsEndWhenAllEndpointsRefuse(t *testing.T) {
	s := newScript(t, 2, nil)
	s.put()
	s.c.Refused(s.now, 0, "no certificate")
	s.take()
	require.Empty(t, s.done, "the other endpoint may accept it")
	s.c.Refused(s.now, 1, "another cluster")
	s.take()
	s.ended(Failed, ReasonRefused)
	s.put()
	s.c.Refused(s.now, 1, "another cluster")
	s.take()
	s.ended(Failed, ReasonRefused)
	s.sent = nil
	s.put()
	to := s.next()
	s.code(to, kvpb.Code_UNAVAILABLE)
	s.c.Refused(s.now, 1-to.Endpoint, "another cluster")
	s.take()
	require.Empty(t, s.done, "one endpoint answers again")
}

// CORE-19: a node that is down does not hide from a client that it was revoked.
func TestOperationsEndWhenMostEndpointsRefuse(t *testing.T) {
	s := newScript(t, 3, nil)
	for ep := 1; ep <= 2; ep++ {
		s.c.Disconnected(s.now, ep, nil)
		s.c.Unreachable(s.now, ep)
	}
	s.put()
	s.c.Refused(s.now, 0, "revoked")
	s.take()
	require.Empty(t, s.done, "one node may be set up wrongly")
	s.c.Refused(s.now, 1, "revoked")
	s.take()
	s.ended(Failed, ReasonRefused)
}
