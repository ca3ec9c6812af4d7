package grpcio

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// GRPC-10: the results of small writes are dropped when too many wait for their client. The
// response then never claims that an applied write was not applied.
func TestLargeResultsOfWritesAreBounded(t *testing.T) {
	value := make([]byte, 1<<20)
	for code, dropped := range map[kvpb.Code]kvpb.Code{
		kvpb.Code_OK: kvpb.Code_OUTCOME_UNKNOWN, kvpb.Code_CONDITION_FAILED: kvpb.Code_OVERLOADED,
	} {
		s := startService(t, answering(&kvpb.Response{Code: code, Results: []*kvpb.OpResult{{Value: value}}}), KVConfig{MaxBuffered: 2 << 20})
		stream := s.stream(t)
		require.NoError(t, stream.Send(writes(1, 50, nil)))
		got := map[kvpb.Code]int{}
		for got[code]+got[dropped] < 50 {
			answers, err := stream.Recv()
			require.NoError(t, err)
			for _, r := range answers.Responses {
				require.Contains(t, []kvpb.Code{code, dropped}, r.Code)
				got[r.Code]++
			}
		}
		require.Equal(t, map[kvpb.Code]int{code: 8, dropped: 42}, got)
	}
}
