package auth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// ACCESS-1: a lock query reveals other keys of its prefix, also as part of a write.
func TestLockQueriesNeedPermissionToReadTheirPrefix(t *testing.T) {
	p := permitOf(t)
	for prefix, allowed := range map[string]bool{"x": true, "r": true, "w": false, "": false} {
		for _, kind := range []kvpb.RequestKind{kvpb.RequestKind_WRITE, kvpb.RequestKind_SCAN} {
			err := p.checkRequest(&kvpb.Request{
				Kind: kind, ScanPrefix: []byte(prefix), LockQuery: &kvpb.LockQuery{Key: []byte("x")},
				Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("x")}},
			})
			require.Equal(t, allowed, err == nil, "%v of %q", kind, prefix)
		}
	}
}
