package machine

import "github.com/holdfastdb/holdfast/kv/feature"

const (
	// maxLeases bounds the leases of a group, which are in memory. It is half as large below
	// LevelBounds.
	maxLeases = 1 << 17
)

// hasRoomForLease reports whether a user may create another lease. A user may hold no more leases
// than remain free, so the first user can take half of them and leaves room for the others
// (MACH-20). Leases without a user are only bounded by the limit of the group.
func (m *Machine) hasRoomForLease(user []byte) bool {
	limit := maxLeases
	if m.feature.level < feature.LevelBounds {
		limit /= 2
	}
	return m.leases.byUser[string(user)] < limit-len(m.leases.byID)
}

// count changes the number of a user's leases.
func (ls *leases) count(user string, delta int) {
	if user == "" {
		return
	}
	if ls.byUser[user] += delta; ls.byUser[user] == 0 {
		delete(ls.byUser, user)
	}
}
