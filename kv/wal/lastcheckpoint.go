package wal

import "github.com/holdfastdb/holdfast/kv/env"

// LastCheckpoint is like Verify, but returns the groups of the newest checkpoint, or nil if the log
// has only its first segment. They are all that remains of the earlier segments once those are
// deleted. A checkpoint has no entries, and so Restored.Configs is empty.
func LastCheckpoint(fs env.FS, dir string) ([]GroupState, error) {
	var groups []GroupState
	_, err := inspect(fs, dir, func(r *replay) {
		r.onFrame = func(_ int64, h frameHeader, c content) {
			if h.kind != frameCheckpoint {
				return
			}
			groups = nil
			for i := range c.checkpoint.groups {
				g := &c.checkpoint.groups[i]
				groups = append(groups, GroupState{Group: g.group, Replica: g.state.replica, Restored: g.state.restored()})
			}
		}
	})
	return groups, err
}
