package testnode

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Keyspace reaches a keyspace of etcd's API without a listener.
type Keyspace struct {
	T      testing.TB
	Client *client.Client
	Name   string
}

// Do sends an etcdpb.Command or an etcdpb.Query, and returns the reply, which may be a failure.
func (k Keyspace) Do(request proto.Message) *etcdpb.Reply {
	k.T.Helper()
	reply, err := etcd.Send(k.T.Context(), k.Client, k.Name, request)
	require.NoError(k.T, err)
	return reply
}

// Must is Do for a request that must succeed.
func (k Keyspace) Must(request proto.Message) *etcdpb.Reply {
	k.T.Helper()
	reply := k.Do(request)
	require.Equal(k.T, etcdpb.Failure_SUCCESS, reply.Failure)
	return reply
}

// Put writes a key, and returns the new revision. lease may be 0.
func (k Keyspace) Put(key, value string, lease int64) int64 {
	k.T.Helper()
	return k.Must(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease}}}).Revision
}

// Grant creates a lease.
func (k Keyspace) Grant(id, seconds int64) {
	k.T.Helper()
	k.Must(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: id, TTL: seconds}})
}

// Limit sets the quota and the retention time.
func (k Keyspace) Limit(quota int64, retention time.Duration) {
	k.T.Helper()
	k.Must(&etcdpb.Command{Quota: &quota, RetentionMs: proto.Int64(retention.Milliseconds())})
}

// Summary describes the keyspace.
func (k Keyspace) Summary() *etcdpb.Summary {
	k.T.Helper()
	return k.Must(&etcdpb.Query{Summary: true}).Summaries[0]
}

// Contents describes all keys, all leases under names such as "lease 7", and any settings.
func (k Keyspace) Contents() map[string]string {
	k.T.Helper()
	all := map[string]string{}
	if s := k.Summary(); s.Quota != 0 || s.RetentionMs != 0 {
		all["settings"] = fmt.Sprintf("quota=%d retention=%dms", s.Quota, s.RetentionMs)
	}
	for from := []byte{0}; len(from) > 0; {
		reply := k.Must(&etcdpb.Query{Page: &etcdpb.RangeRequest{Key: from, RangeEnd: []byte{0}}})
		for _, kv := range reply.Op.GetResponseRange().GetKvs() {
			all[string(kv.Key)] = fmt.Sprintf("%s create=%d mod=%d version=%d lease=%d", kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
		}
		from = reply.NextKey
	}
	for _, l := range k.Must(&etcdpb.Query{Leases: true}).Leases {
		l = k.Must(&etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: l.ID, Keys: true}}).Leases[0]
		all[fmt.Sprint("lease ", l.ID)] = fmt.Sprintf("%ds %q", l.GrantedTTL, l.Keys)
	}
	return all
}

// RequireWatchable checks that a watch can start at the current revision (ETCD-11).
func (k Keyspace) RequireWatchable() {
	k.T.Helper()
	now := k.Must(&etcdpb.Query{})
	require.LessOrEqual(k.T, now.Compacted, now.Revision, k.Name)
	k.Must(&etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: &etcdpb.Position{Revision: now.Revision}}})
}

// RequireCompactedUpTo checks that an old revision can be neither read nor watched.
func (k Keyspace) RequireCompactedUpTo(old int64) {
	k.T.Helper()
	k.RequireWatchable()
	require.Equal(k.T, etcdpb.Failure_COMPACTED, k.Do(&etcdpb.Query{Page: &etcdpb.RangeRequest{Key: []byte("a"), Revision: old}}).Failure)
	require.Equal(k.T, etcdpb.Failure_COMPACTED, k.Do(&etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: &etcdpb.Position{Revision: old}}}).Failure)
}

// RequireRaised checks that the revision has risen far above an old one, that it has at most 14
// digits, and that a client of the old one cannot continue (ETCD-7).
func (k Keyspace) RequireRaised(old int64) {
	k.T.Helper()
	revision := k.Summary().Revision
	// A revision that an earlier restore has taken from the clock only rises with the clock.
	jump := int64(1e8)
	if fromClock := old > 1e9; fromClock {
		jump = 1
	}
	require.Greater(k.T, revision, old+jump, k.Name)
	require.Less(k.T, revision, int64(1e14), k.Name)
	k.RequireCompactedUpTo(old + 1)
}
