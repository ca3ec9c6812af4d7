package grpcio

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Answers to operators can always be encoded, whatever bytes their strings have.
func TestAnswersAreUTF8(t *testing.T) {
	s := &kvpb.NodeStatus{
		ClusterName: "caf\xe9", Failure: "fine", Groups: []*kvpb.GroupStatus{{HealthReason: "/data/\xff", Voters: []uint64{1}}},
	}
	_, err := proto.Marshal(s)
	require.Error(t, err)
	_, err = proto.Marshal(withValidUTF8(s))
	require.NoError(t, err)
	require.Equal(t, []string{"caf\uFFFD", "fine", "/data/\uFFFD"}, []string{s.ClusterName, s.Failure, s.Groups[0].HealthReason})
}
