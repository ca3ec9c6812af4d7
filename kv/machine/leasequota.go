package machine

import (
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// hasRoomFor reports whether a user may create another lease. That requires the user to hold fewer
// leases than remain free, so the first user can take half of them and leaves room for the others
// (MACH-20). Leases without a user are only bounded by the limit of the group.
func (t *leaseTable) hasRoomFor(user []byte) bool {
	allowed := t.limits.MaxLeases
	if !t.store.atLeast(feature.LevelBounds) {
		allowed /= 2
	}
	return !t.limits.Observer.If(limit.Leases, t.byUser[string(user)] >= allowed-len(t.byID))
}

// countForUser adds delta to the number of a user's leases.
func (t *leaseTable) countForUser(user string, delta int) {
	if user == "" {
		return
	}
	t.byUser[user] += delta
	if t.byUser[user] == 0 {
		delete(t.byUser, user)
	}
}
