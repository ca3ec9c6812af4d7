package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// withoutClusterID returns a script that knows the routing table of nodes that predate cluster IDs.
func withoutClusterID(t *testing.T, partitions int) *script {
	s := shardScript(t, 1, partitions, nil)
	s.c.routes.cluster = 0
	return s
}

// isWrongCluster reports whether the response to a read makes the client give up on the cluster.
func isWrongCluster(t *testing.T, resp *kvpb.Response) bool {
	s := withoutClusterID(t, 2)
	s.submit(Op{Kind: Get, Key: keyIn(2, 2, 0)})
	s.answer(s.next(), resp)
	return s.completion().Err.Reason == ReasonWrongCluster
}

// The client recognizes a rejection by its text if the node is too old to send a reason, and by its
// reason whatever the text is. It does not recognize another text without a reason.
func TestRejectionsAreRecognizedByReasonOrReleasedText(t *testing.T) {
	const otherPartition = `key "k" is of partition 1, not of partition 2: the keys of a request must be of one partition`
	reworded := func(q *RestoreRequest) func(*testing.T, *kvpb.Response) bool {
		return func(_ *testing.T, resp *kvpb.Response) bool {
			_, _, message := q.Answered(resp)
			return message != resp.Message
		}
	}
	for _, c := range []struct {
		name       string
		reason     kvpb.Reason
		text       string
		recognized func(*testing.T, *kvpb.Response) bool
	}{
		{"misplaced key", kvpb.Reason_KEY_IN_OTHER_PARTITION, otherPartition, isWrongCluster},
		{"missing partition", kvpb.Reason_NO_SUCH_PARTITION, "there is no partition 2", isWrongCluster},
		{"no transactions", kvpb.Reason_KEY_IN_OTHER_PARTITION, otherPartition, func(t *testing.T, resp *kvpb.Response) bool {
			s := withoutClusterID(t, 3)
			s.submit(across(3, Put, Put))
			s.open(100)
			s.answer(s.next(), resp)
			err := s.completion().Err
			require.Equal(t, ReasonInvalid, err.Reason)
			return err.Message != resp.Message
		}},
		{"no routing tables", kvpb.Reason_UNSUPPORTED_REQUEST, "request kind 7 is not known", func(t *testing.T, resp *kvpb.Response) bool {
			s := askScript(t, 1, nil)
			s.put()
			s.answer(s.next(), resp)
			_, known := s.c.Partitions()
			return known
		}},
		{"no watches", kvpb.Reason_UNSUPPORTED_REQUEST, "request kind 14 is not known", func(t *testing.T, resp *kvpb.Response) bool {
			s := newScript(t, 1, nil)
			s.submit(Op{Kind: Watch, Watch: &WatchOp{}})
			s.answer(s.next(), resp)
			return s.completion().Err.Message != resp.Message
		}},
		{"low feature level", kvpb.Reason_FEATURE_LEVEL_TOO_LOW, "an increment needs feature level 4", func(t *testing.T, resp *kvpb.Response) bool {
			s := newScript(t, 1, nil)
			s.submit(Op{Kind: Increment, Key: []byte("n"), NoSession: true})
			s.answer(s.next(), resp)
			return s.completion().Err.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW
		}},
		{"other restore", kvpb.Reason_OTHER_RESTORE, "partition 1 was or is restored from another backup", func(_ *testing.T, resp *kvpb.Response) bool {
			done, _, _ := restorerOfOne(7).Begin(100)[0].Answered(resp)
			return !done
		}},
		{"no raising of versions", kvpb.Reason_UNSUPPORTED_REQUEST, "request kind 15 is not known", reworded(restorerOfOne(0).RaiseVersions(9)[0])},
		{
			"no TTLs in restores", kvpb.Reason_UNSUPPORTED_RESTORE_OP, "a restore only has PUT operations with a version",
			reworded(restorerOfOne(7).Put([]*kvpb.Op{RestoreOp(&Pair{Key: []byte("k"), Version: 1, TTL: time.Second})})[0]),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.True(t, c.recognized(t, &kvpb.Response{Code: kvpb.Code_INVALID, Message: c.text}), "old node")
			require.True(t, c.recognized(t, &kvpb.Response{Code: kvpb.Code_INVALID, Reason: c.reason, Message: "new wording"}), "new node")
			require.False(t, c.recognized(t, &kvpb.Response{Code: kvpb.Code_INVALID, Message: "new wording"}), "unrelated rejection")
		})
	}
}
