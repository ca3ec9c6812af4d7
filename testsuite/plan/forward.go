package plan

// DrawWithLocks is DrawWith("locks", seed, sharded).
func DrawWithLocks(seed uint64, sharded bool) *Plan { return DrawWith("locks", seed, sharded) }

// DrawWithBackups is DrawWith("backups", seed, sharded).
func DrawWithBackups(seed uint64, sharded bool) *Plan { return DrawWith("backups", seed, sharded) }

// forwarded is embedded in Plan for a test of cmd/holdfast that sets these fields to nil.
type forwarded struct{ Increments, Expiring *struct{} }
