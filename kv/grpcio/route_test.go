package grpcio

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// routingNode is a fake node that knows the replicas of its partition.
type routingNode struct {
	*fakeNode
	replicas []*kvpb.RoutingNode
}

func (r routingNode) ReplicaNodes(uint64) []*kvpb.RoutingNode { return r.replicas }

// withoutReplica returns the service of node 1, which has no replica. The replicas are on the nodes
// 2, 3, and so on, at the given addresses. Node 1 takes node 2 for the leader.
func withoutReplica(t *testing.T, routeTimeout time.Duration, addresses ...string) *KV {
	node := routingNode{fakeNode: answering(&kvpb.Response{
		Code: kvpb.Code_WRONG_PARTITION, Node: 1, Partition: 5, LeaderNode: 2, LeaderAddress: addresses[0],
	})}
	for i, address := range addresses {
		node.replicas = append(node.replicas, &kvpb.RoutingNode{Node: uint64(i + 2), Address: address})
	}
	loop, _ := grpctest.StartLoop(t, nil)
	kv := NewKV(KVConfig{Loop: loop, Backend: node, UnaryTimeout: time.Hour, RouteTimeout: routeTimeout})
	t.Cleanup(kv.Close)
	return kv
}

// deadNode returns the address of a node that closes every connection.
func deadNode(t *testing.T) string {
	l := testport.Listen(t)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

// GRPC-5: a write reaches the leader exactly once, whatever has become of the node in the first
// hint.
func TestWriteFindsTheLeaderDespiteAStaleHint(t *testing.T) {
	leader := startService(t, &fakeNode{id: 9}, KVConfig{})
	responding := func(resp *kvpb.Response) string { return startService(t, answering(resp), KVConfig{}).address }
	follower := responding(notLeader(9, leader.address))
	for name, hinted := range map[string]string{
		"dead":          deadNode(t),
		"deposed":       follower,
		"without hint":  responding(notLeader(0, "")),
		"moved":         responding(&kvpb.Response{Code: kvpb.Code_WRONG_PARTITION}),
		"transferring":  responding(&kvpb.Response{Code: kvpb.Code_OVERLOADED, Reason: kvpb.Reason_TRANSFERRING}),
		"shutting down": responding(&kvpb.Response{Code: kvpb.Code_UNAVAILABLE}),
	} {
		before := leader.requests(t)
		_, err := withoutReplica(t, time.Hour, hinted, follower).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
		require.NoError(t, err, name)
		require.Equal(t, before+1, leader.requests(t), name)
	}
}

// GRPC-5: a call waits for an election. If none succeeds, the client learns that nothing was
// applied.
func TestUnaryCallWaitsForAnElection(t *testing.T) {
	candidate := answering(notLeader(0, ""))
	redirect := candidate.answer
	candidate.answer = func(req *kvpb.Request, reply func(*kvpb.Response)) {
		if candidate.requests == 3 {
			candidate.answer = nil
		}
		redirect(req, reply)
	}
	_, err := withoutReplica(t, time.Hour, startService(t, candidate, KVConfig{}).address).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
	require.NoError(t, err)

	_, err = withoutReplica(t, time.Millisecond, deadNode(t)).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.ErrorContains(t, err, "not applied: no leader of partition 5 can be reached")
}

// GRPC-4, GRPC-5: if a node dies with a forwarded request, a read is sent to the next replica, and
// a write is not.
func TestOnlyReadsAreRepeatedAfterALostResponse(t *testing.T) {
	next := startService(t, &fakeNode{id: 3}, KVConfig{})
	dying := func() string {
		taken := make(chan struct{})
		s := startService(t, &fakeNode{answer: func(*kvpb.Request, func(*kvpb.Response)) { close(taken) }}, KVConfig{UnaryTimeout: time.Hour})
		go func() {
			<-taken
			s.stopGRPC()
		}()
		return s.address
	}
	_, err := withoutReplica(t, time.Hour, dying(), next.address).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
	require.ErrorContains(t, err, "outcome unknown")
	deposed := startService(t, answering(&kvpb.Response{Code: kvpb.Code_OUTCOME_UNKNOWN}), KVConfig{})
	_, err = withoutReplica(t, time.Hour, deposed.address, next.address).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
	require.ErrorContains(t, err, "outcome unknown")
	require.Zero(t, next.requests(t))

	_, err = withoutReplica(t, time.Hour, dying(), next.address).Get(t.Context(), &kvpb.GetRequest{Key: []byte("k")})
	require.NoError(t, err)
}

// GRPC-5: a call waits for a partition that a new cluster has not placed yet. It does not report
// that the client has asked the wrong node.
func TestUnaryCallWaitsForAPartitionToBePlaced(t *testing.T) {
	asked := 0
	node := routingNode{replicas: []*kvpb.RoutingNode{}, fakeNode: &fakeNode{answer: func(_ *kvpb.Request, reply func(*kvpb.Response)) {
		resp := &kvpb.Response{Code: kvpb.Code_WRONG_PARTITION, Node: 1, Partition: 5}
		asked++
		if asked == 3 {
			resp.Code = kvpb.Code_OK
		}
		reply(resp)
	}}}
	loop, _ := grpctest.StartLoop(t, nil)
	kv := NewKV(KVConfig{Loop: loop, Backend: node, UnaryTimeout: time.Hour, RouteTimeout: time.Hour})
	t.Cleanup(kv.Close)
	resp, err := kv.Do(t.Context(), &kvpb.Request{Kind: kvpb.RequestKind_WRITE})
	require.NoError(t, err)
	require.Equal(t, kvpb.Code_OK, resp.Code)
}
