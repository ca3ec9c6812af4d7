package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// verifying is one of three nodes of a partition that node 1 leads. Without a pass, it is too old
// to verify its data.
type verifying struct {
	kvpb.UnimplementedClusterServer
	id, sum uint64
	pass    *kvpb.ScrubStatus
}

func (v *verifying) Status(context.Context, *kvpb.StatusRequest) (*kvpb.NodeStatus, error) {
	g := &kvpb.GroupStatus{Group: 1, Voters: []uint64{1, 2, 3}, Digest: &kvpb.ReplicaDigest{Index: 9, Done: true, Records: 5, Sum: v.sum}}
	if v.id == 1 {
		g.Role = "leader"
	}
	return &kvpb.NodeStatus{Node: v.id, Groups: []*kvpb.GroupStatus{g}}, nil
}

func (v *verifying) Scrub(ctx context.Context, req *kvpb.ScrubRequest) (*kvpb.ScrubStatus, error) {
	if v.pass == nil {
		return v.UnimplementedClusterServer.Scrub(ctx, req)
	}
	return v.pass, nil
}

func (v *verifying) Digest(context.Context, *kvpb.DigestRequest) (*kvpb.DigestResponse, error) {
	return &kvpb.DigestResponse{Code: kvpb.Code_OK, Index: 9}, nil
}

func TestCheckReportsWhatTheDataShows(t *testing.T) {
	sound := &kvpb.ScrubStatus{Finished: 1, Bytes: 100}
	for _, x := range []struct {
		third   *verifying
		outcome verdict.Outcome
		says    string
	}{
		{&verifying{pass: sound}, verdict.Pass, "verified 300 B; the replicas agree on 5 records"},
		{&verifying{pass: &kvpb.ScrubStatus{Damage: "why"}}, verdict.Violated, "the data of node 3 is damaged: why"},
		{&verifying{pass: &kvpb.ScrubStatus{Error: "why"}}, verdict.Violated, "node 3 cannot read its data: why"},
		{&verifying{}, verdict.Unknown, "node 3 was not verified: its version does not support"},
		{&verifying{pass: sound, sum: 7}, verdict.Violated, "partition 1 differ at entry 9 .* on nodes 1, 2 and .*07 on node 3"},
	} {
		x.third.id = 3
		var endpoints []string
		for _, v := range []*verifying{{id: 1, pass: sound}, {id: 2, pass: sound}, x.third} {
			register := func(s *grpc.Server) { kvpb.RegisterClusterServer(s, v) }
			endpoints = append(endpoints, grpctest.Start(t, register, grpcio.ServerOptions()...))
		}
		c := condition{Outcome: verdict.Pass}
		(&dataChecks{scrub: true, compare: true, timeout: time.Hour}).run(testContext(t), endpoints, &c)
		require.Equal(t, x.outcome, c.Outcome, c)
		require.Regexp(t, x.says, append(c.Problems, c.summary)[0])
	}
}

func TestANodeIsOnlyOutvotedByAMajority(t *testing.T) {
	advice := func(voters int, sums ...uint64) string {
		digests := map[uint64]*kvpb.ReplicaDigest{}
		for i, sum := range sums {
			digests[uint64(i+1)] = &kvpb.ReplicaDigest{Sum: sum}
		}
		return disagreement(digests, voters)
	}
	require.Empty(t, advice(3, 7, 7))
	require.Contains(t, advice(3, 7, 7, 8), "--rejoin")
	for _, text := range []string{advice(2, 7, 8), advice(3, 7, 8), advice(3, 7, 8, 9), advice(5, 7, 7, 8)} {
		require.Contains(t, text, "no majority agrees")
		require.NotContains(t, text, "--rejoin")
	}
}
