package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: the rejections that clients act on have a reason code, and keep the text that released
// clients match. Other rejections have no reason. Method: one request for each case.
func TestRejectionsHaveAReason(t *testing.T) {
	r := formed(t, 2)
	key := r.keyOf(1)
	for _, c := range []struct {
		partition uint64
		req       *kvpb.Request
		reason    kvpb.Reason
		// released is set if released clients derive the same reason from the message.
		released bool
	}{
		{2, putting(key, "v"), kvpb.Reason_KEY_IN_OTHER_PARTITION, true},
		{2, reading(key), kvpb.Reason_KEY_IN_OTHER_PARTITION, true},
		{2, watching(0, key), kvpb.Reason_KEY_IN_OTHER_PARTITION, true},
		{3, reading(key), kvpb.Reason_NO_SUCH_PARTITION, true},
		{1, &kvpb.Request{Kind: 99}, kvpb.Reason_UNSUPPORTED_REQUEST, true},
		{1, writing(op(99, key, "")), kvpb.Reason_UNSUPPORTED_REQUEST, false},
		{1, writing(&kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte(key), Cond: 99}), kvpb.Reason_UNSUPPORTED_REQUEST, false},
		{1, restoring(kvpb.RequestKind_RESTORE_PUT, restored(key, 5)), kvpb.Reason_OTHER_RESTORE, true},
		{1, restoring(kvpb.RequestKind_RESTORE_PUT, op(kvpb.OpKind_ERASE, key, "")), kvpb.Reason_UNSUPPORTED_RESTORE_OP, false},
		{1, writing(), kvpb.Reason_REASON_UNSPECIFIED, true},
		{1, writing(nil), kvpb.Reason_REASON_UNSPECIFIED, true},
		{1, writing(op(kvpb.OpKind_KEEP_LEASE, key, "")), kvpb.Reason_REASON_UNSPECIFIED, true},
	} {
		resp := r.in(c.partition, c.req)
		require.Equal(t, kvpb.Code_INVALID, resp.Code, resp.Message)
		require.Equal(t, c.reason, resp.Reason, resp.Message)
		if c.released {
			require.Equal(t, c.reason, kvpb.ReasonOfMessage(resp.Message), resp.Message)
		}
	}
}
