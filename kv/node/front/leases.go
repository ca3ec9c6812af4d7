package front

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// noLeaseMessage explains why an operation could not create or renew a lease.
const noLeaseMessage = "the lease has expired or was revoked, or the partition or this user has too many leases: " +
	"an operator can see them with `holdfast lease list`"

// dropUserBelowQuotas removes the user from a request if its partition does not support lease
// quotas yet. New leases then belong to no user.
func (q *request) dropUserBelowQuotas() {
	if q.req.User == "" {
		return
	}
	if level, _ := q.replica.Levels().Required(); level < feature.LevelBounds {
		q.req.User = ""
	}
}

// ageTTLs corrects the remaining TTLs that a read has found for the time since the lease time last
// advanced.
func (q *request) ageTTLs() {
	for i := range q.values {
		if v := &q.values[i]; v.TTL != 0 {
			v.TTL = q.replica.TTLAt(q.Host.Now(), v.TTL)
		}
	}
}

// listLeases handles LIST_LEASES.
func (*Front) listLeases(q *request) { q.use().Read(&leaseList{request: q}) }

// leaseList reads one page of a partition's leases.
type leaseList struct {
	*request
	leases []machine.LeaseInfo
}

// Read implements replica.Reader. It runs off the event loop.
func (l *leaseList) Read(m *machine.Machine) (size int) {
	l.leases, l.more, l.err = m.ListLeases(l.req.LeaseAfter, l.pageLimit())
	for i := range l.leases {
		size += len(l.leases[i].Key) + len(l.leases[i].User)
	}
	return size
}

// ReadDone implements replica.Reader.
func (l *leaseList) ReadDone(index uint64) {
	if l.readFailed() {
		return
	}
	resp := &kvpb.Response{Code: kvpb.Code_OK, Index: index, More: l.more}
	for _, info := range l.leases {
		resp.Leases = append(resp.Leases, &kvpb.LeaseInfo{
			Id: info.ID, User: info.User, Key: info.Key,
			TtlMs: uint64(info.TTL / time.Millisecond), RemainingMs: uint64(l.replica.TTLAt(l.Host.Now(), info.Remaining) / time.Millisecond),
		})
	}
	l.respond(resp)
}
