package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// otherTable is the table of another cluster with one node.
func otherTable(address string) *kvpb.RoutingTable {
	t := tableOf(1, 1, 4)
	t.Seed, t.ClusterId, t.Nodes[0].Address = testSeed+1, testCluster+1, address
	return t
}

// CORE-13: if endpoints belong to two clusters, nothing is written to either, and the first
// operations soon report it. Old nodes report only their hash seeds.
func TestEndpointsOfTwoClustersAreRejected(t *testing.T) {
	for _, released := range []bool{false, true} {
		s := askScript(t, 2, nil)
		s.put()
		s.submit(Op{Kind: MultiPut, Items: []Item{{Kind: Put, Key: []byte("k")}}})
		own, other := tableOf(1, 1, 4), otherTable("b")
		own.Nodes[0].Address = "a"
		if released {
			own.ClusterId, other.ClusterId = 0, 0
		}
		tables := []*kvpb.RoutingTable{own, other}
		first := s.next()
		s.answerTable(first, tables[first.Endpoint])
		second := s.next()
		require.Equal(t, 1-first.Endpoint, second.Endpoint)
		s.idle()
		s.answerTable(second, tables[second.Endpoint])
		for range 2 {
			require.Contains(t, s.done[0].Err.Error(), "belong to different clusters")
			s.ended(Failed, ReasonWrongCluster)
		}
		s.c.Disconnected(s.now, 0, nil)
		s.c.Connected(s.now, 0)
		s.put()
		s.ended(Failed, ReasonWrongCluster)
		s.wait(time.Hour)
		s.idle()
		require.Equal(t, env.Never, s.c.Deadline())
	}
}

// An endpoint that the table does not name delays the first operations until it has identified its
// cluster or failed to, for a quarter of an attempt's time at most.
func TestEndpointsThatTheTableDoesNotNameAreAsked(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(s *script)
		wait time.Duration
	}{
		"the same cluster": {do: func(s *script) { s.answerTable(s.next(), tableOf(1, 2, 4)) }},
		"no table yet":     {do: func(s *script) { s.code(s.next(), kvpb.Code_UNAVAILABLE) }},
		"silent":           {do: func(s *script) { s.next() }, wait: 250 * time.Millisecond},
		"late": {do: func(s *script) {
			s.next()
			s.c.Disconnected(s.now, 2, nil)
			s.connect(2)
			s.answerTable(s.next(), tableOf(1, 2, 4))
		}},
		"unreachable": {do: func(s *script) {
			s.next()
			s.c.Disconnected(s.now, 2, nil)
			s.c.Unreachable(s.now, 2)
			s.take()
		}},
	} {
		s := askScript(t, 3, func(c *Config) { c.Addresses[2] = "alias" })
		s.submit(Op{Kind: Get, Key: []byte("k")})
		ask := s.next()
		if ask.Endpoint == 2 {
			s.code(ask, kvpb.Code_UNAVAILABLE)
			ask = s.next()
		}
		s.answerTable(ask, tableOf(1, 2, 4))
		require.Equal(t, kvpb.RequestKind_TABLE, s.sent[0].Request.Kind, name)
		require.Equal(t, 2, s.sent[0].Endpoint, name)
		c.do(s)
		read, waited := s.until(time.Second)
		require.Equal(t, kvpb.RequestKind_READ, read.Request.Kind, name)
		require.Equal(t, c.wait, waited, name)
	}
}

// If the table names all endpoints, the first operation needs one request for it and no wait.
func TestEndpointsThatTheTableNamesAreNotAsked(t *testing.T) {
	s := askScript(t, 3, nil)
	s.submit(Op{Kind: Get, Key: []byte("k")})
	s.answerTable(s.next(), tableOf(1, 3, 4))
	read := s.next()
	require.Equal(t, kvpb.RequestKind_READ, read.Request.Kind)
	require.Equal(t, uint64(testCluster), read.Request.ClusterId)
	s.idle()
}

// CORE-13: when all nodes belong to another cluster, operations end at once with the true outcome
// and the address. They continue when a node of the client's own cluster is back.
func TestRecreatedClusterIsNoticed(t *testing.T) {
	s := shardScript(t, 1, 4, nil)
	s.putIn(4, 1)
	s.c.Disconnected(s.now, 0, nil)
	s.c.Connected(s.now, 0)
	s.submit(Op{Kind: Put, Key: keyIn(4, 1, 1), NoSession: true})
	require.Len(t, s.sent, 2)
	s.code(s.next(), kvpb.Code_WRONG_CLUSTER)
	require.Contains(t, s.done[0].Err.Error(), "a belongs to another cluster than this client")
	outcomes := map[Outcome]int{}
	for len(s.done) > 0 {
		d := s.completion()
		require.Equal(t, ReasonWrongCluster, d.Err.Reason)
		outcomes[d.Outcome]++
	}
	require.Equal(t, map[Outcome]int{Unknown: 2}, outcomes, "one may have been applied before, one has no answer")
	s.sent = nil
	s.put()
	s.ended(Failed, ReasonWrongCluster)
	s.idle()
	s.c.Disconnected(s.now, 0, nil)
	s.put()
	s.ended(Failed, ReasonWrongCluster)
	s.c.Connected(s.now, 0)
	s.submit(Op{Kind: Get, Key: keyIn(4, 2, 0)})
	for len(s.sent) > 0 {
		if sent := s.next(); sent.Request.Kind == kvpb.RequestKind_READ {
			s.answer(sent, found())
		}
	}
	require.Equal(t, OK, s.completion().Outcome)
}

// A node that now belongs to another cluster is skipped, and the others continue. What it says
// about their sessions, and what it did with requests, is ignored.
func TestNodeOfAnotherClusterIsLeftOut(t *testing.T) {
	s := shardScript(t, 2, 2, nil)
	write := s.putIn(2, 2)
	require.Equal(t, 1, write.Endpoint)
	s.requestTable()
	ask := s.next()
	s.answer(Send{Endpoint: 1, Request: ask.Request}, &kvpb.Response{Code: kvpb.Code_OK, Table: otherTable("b")})
	s.answerTable(s.next(), tableOf(1, 2, 2))
	s.answer(write, &kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{Applied: true}}})
	s.idle()
	again, _ := s.until(2 * time.Second)
	require.Equal(t, 0, again.Endpoint)
	require.Equal(t, write.Request.Seq, again.Request.Seq)
	s.code(write, kvpb.Code_SESSION_UNKNOWN)
	require.Equal(t, uint64(100), s.c.SessionOf(2))
	s.ok(again)
}

// Nodes from before cluster ids are supported, as the mapping of keys never changes in a cluster.
// The client learns the id when the nodes are upgraded.
func TestClustersWithoutIDsAreDistinguishedByKeyPlacement(t *testing.T) {
	begin := func() *script {
		s := askScript(t, 1, nil)
		table := tableOf(1, 1, 4)
		table.ClusterId = 0
		s.submit(Op{Kind: Get, Key: keyIn(4, 2, 0)})
		s.answerTable(s.next(), table)
		return s
	}
	s := begin()
	s.answer(s.next(), &kvpb.Response{Code: kvpb.Code_INVALID, Message: `key "k" is of partition 3, not of partition 2: the keys of a request ` +
		`must be of one partition, found with the cluster's table`})
	s.ended(Failed, ReasonWrongCluster)

	s = begin()
	s.answer(s.next(), found())
	require.Equal(t, OK, s.completion().Outcome)
	s.c.Disconnected(s.now, 0, nil)
	s.connect(0)
	s.answerTable(s.next(), tableOf(1, 1, 4))
	s.submit(Op{Kind: Get, Key: keyIn(4, 2, 0)})
	require.Equal(t, uint64(testCluster), s.next().Request.ClusterId)
}

// CORE-11 with key tags: all keys of a tag are in one partition, so that a batch may have them and
// a scan of them reads only there.
func TestKeysWithTheSameTagShareAPartition(t *testing.T) {
	for _, tags := range []bool{true, false} {
		s := askScript(t, 1, nil)
		table := tableOf(1, 1, 64)
		table.KeyTags = tags
		batch := Op{Kind: Batch, Items: []Item{{Kind: Get, Key: []byte("{user1}name")}, {Kind: Get, Key: []byte("{user1}mail")}}}
		s.submit(batch)
		s.answerTable(s.next(), table)
		if !tags {
			require.Len(t, s.sent, 2, "they are in two partitions")
			continue
		}
		partition := s.next().Request.Partition
		s.submit(Op{Kind: Scan, Prefix: []byte("{user1}")})
		scan := s.next()
		require.Equal(t, partition, scan.Request.Partition)
		s.answer(scan, &kvpb.Response{Code: kvpb.Code_OK, More: true, Pairs: []*kvpb.Pair{{Key: []byte("{user1}mail")}}})
		d := s.completion()
		s.submit(Op{Kind: Scan, Prefix: []byte("{user1}"), Cursor: d.Result.Cursor})
		scan = s.next()
		require.Equal(t, partition, scan.Request.Partition)
		s.answer(scan, &kvpb.Response{Code: kvpb.Code_OK, Pairs: []*kvpb.Pair{{Key: []byte("{user1}name")}}})
		require.Nil(t, s.completion().Result.Cursor, "no other partition has such keys")
		s.submit(Op{Kind: Scan, Prefix: []byte("{user")})
		require.Equal(t, uint64(1), s.next().Request.Partition, "the tag is not complete")
	}
}
