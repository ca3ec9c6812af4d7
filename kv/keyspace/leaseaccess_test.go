package keyspace

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Goal: a command may use a lease exactly if each of its keys has one of the prefixes, and changes
// nothing otherwise. Method: random keys and prefixes, next to leases with other keys.
func TestLeaseAccessCoversEveryKey(t *testing.T) {
	word := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 'b', 0xff}), 1, 3), func(b []byte) string { return string(b) })
	property.Check(t, func(r *rapid.T) {
		b := newBench(t)
		id := rapid.SampledFrom([]int64{5, -1}).Draw(r, "id")
		for _, other := range []int64{4, 6, -2} {
			b.apply(grantOf(other, 10))
			b.put("other", "", other)
		}
		b.apply(grantOf(id, 10))
		prefixes := rapid.SliceOfN(word, 0, 6).Draw(r, "prefixes")
		access := &etcdpb.LeaseAccess{}
		for _, p := range prefixes {
			access.Prefixes = append(access.Prefixes, []byte(p))
		}
		allowed := true
		for _, key := range rapid.SliceOfN(word, 0, 3).Draw(r, "keys") {
			b.put(key, "", id)
			allowed = allowed && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
		}

		b.now.Lease += 5 * time.Second
		renewed := b.apply(&etcdpb.Command{Renew: []uint64{uint64(id), 7}, LeaseAccess: access}).Leases
		remaining := func() int64 { return b.query(b.set, &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: id}}).Leases[0].TTL }
		require.Equal(r, allowed, renewed[0].TTL != DeniedTTL)
		require.Equal(r, allowed, remaining() > 5)
		require.Zero(r, renewed[1].TTL)

		put := &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("new"), Lease: id}}
		unused := &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Failure: []*etcdpb.RequestOp{put}}}
		for _, c := range []*etcdpb.Command{{Op: unused}, {Revoke: &etcdpb.LeaseRequest{ID: id}}} {
			c.LeaseAccess = access
			require.Equal(r, allowed, b.apply(c).Failure != etcdpb.Failure_LEASE_DENIED, "%v", c)
		}
		require.Equal(r, allowed, remaining() < 0)
	})
}
