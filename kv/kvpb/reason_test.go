package kvpb_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: clients understand the rejections of released nodes, which have no reason codes. Method:
// the messages as those nodes send them.
func TestReasonsOfReleasedNodesAreRecognized(t *testing.T) {
	for message, want := range map[string]kvpb.Reason{
		`key "a" is in partition 2, not in partition 1: the keys of a request must be of one partition`: kvpb.Reason_KEY_IN_OTHER_PARTITION,

		"there is no partition 9: the cluster has 4":                                     kvpb.Reason_NO_SUCH_PARTITION,
		"request kind 30 is not known":                                                   kvpb.Reason_UNSUPPORTED_REQUEST,
		"Request has fields that this node does not know":                                kvpb.Reason_UNSUPPORTED_REQUEST,
		"there is no rule for /holdfast.v1.Cluster/Recent":                               kvpb.Reason_UNSUPPORTED_METHOD,
		"user app may not call /holdfast.v1.Cluster/Access: use another certificate":     kvpb.Reason_METHOD_NOT_PERMITTED,
		"partition 3 was or is restored from another backup":                             kvpb.Reason_OTHER_RESTORE,
		"a restore only has PUT operations with a version, and without a condition":      kvpb.Reason_UNSUPPORTED_RESTORE_OP,
		"an increment needs feature level 4, and the cluster has 3":                      kvpb.Reason_FEATURE_LEVEL_TOO_LOW,
		"the key has 5000 bytes, the limit is 4096":                                      kvpb.Reason_REASON_UNSPECIFIED,
		"this node does not know the users of its cluster yet: try again, or use others": kvpb.Reason_REASON_UNSPECIFIED,
	} {
		require.Equal(t, want, (&kvpb.Response{Code: kvpb.Code_INVALID, Message: message}).RejectionReason(), message)
		require.Zero(t, (&kvpb.Response{Code: kvpb.Code_UNAVAILABLE, Message: message}).RejectionReason(), message)
	}
}

// Goal: the reason code takes precedence over the message, and a nil response has no reason.
func TestTheReasonCodeTakesPrecedence(t *testing.T) {
	resp := &kvpb.Response{Code: kvpb.Code_INVALID, Reason: kvpb.Reason_OTHER_RESTORE, Message: "there is no partition 9"}
	require.Equal(t, kvpb.Reason_OTHER_RESTORE, resp.RejectionReason())
	require.Zero(t, (*kvpb.Response)(nil).RejectionReason())
}

// Goal: a key that contains the text of a rejection cannot make a client misread another rejection.
func TestQuotedKeysAreNotMistakenForReasons(t *testing.T) {
	for _, key := range []string{"there is no partition 1", `" is not known "`, " may not call "} {
		require.Zero(t, kvpb.ReasonOfMessage(fmt.Sprintf("user app may not write key %q", key)), key)
	}
}
