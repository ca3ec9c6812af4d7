package front

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

func TestLockQueriesAreValidated(t *testing.T) {
	const write, scan = kvpb.RequestKind_WRITE, kvpb.RequestKind_SCAN
	limits := machine.DefaultLimits()
	for _, c := range []struct {
		kind        kvpb.RequestKind
		prefix, key string
		stale       bool
		wrong       string
	}{
		{kind: write, prefix: "lock/{a}/", key: "lock/{a}/1"},
		{kind: scan, prefix: "lock/{a}/", key: "lock/{a}/2"},
		{kind: scan, prefix: "lock/{a}/b}/"},
		{kind: scan, wrong: "needs a scan_prefix"},
		{kind: scan, prefix: "lock/{a}/1", wrong: "needs a scan_prefix"},
		{kind: scan, prefix: "secret/{a}/", wrong: "needs a scan_prefix"},
		{kind: scan, prefix: "lock/{a}/", key: "lock/{a}/b}/1", wrong: "not in the lock queue"},
		{kind: scan, prefix: "lock/{a}/", key: "lock/{a}/" + strings.Repeat("1", limits.MaxKey), wrong: "at most"},
		{kind: scan, prefix: "lock/{a}/", stale: true, wrong: "on the leader"},
		{kind: kvpb.RequestKind_TXN, prefix: "lock/{a}/", key: "lock/{a}/1", wrong: "part of a write"},
		{kind: write, prefix: "lock/{a}/", wrong: "a key of its write"},
		{kind: write, prefix: "lock/{b}/", key: "lock/{b}/1", wrong: "a key of its write"},
	} {
		err := checkLockQuery(&kvpb.Request{
			Kind: c.kind, ScanPrefix: []byte(c.prefix), Stale: c.stale, LockQuery: &kvpb.LockQuery{Key: []byte(c.key)},
			Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("lock/{a}/1")}},
		}, &limits)
		if c.wrong == "" {
			require.NoError(t, err, "%+v", c)
		} else {
			require.ErrorContains(t, err, c.wrong, "%+v", c)
		}
	}
}
