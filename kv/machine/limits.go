package machine

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Limits bound commands and the machine's memory. They affect the results of commands, so all but
// MaxLevel must be the same on all replicas of a group: otherwise the state hashes differ and the
// replica is stopped (MACH-8). For the same reason the defaults must never change.
type Limits struct {
	// MaxKey and MaxValue bound keys and values, in bytes.
	MaxKey   int
	MaxValue int
	// MaxOps is the number of operations that a command may have at every feature level. Higher
	// levels allow multiples of it (kvop.OpLimit).
	MaxOps int
	// SessionTTL is how much log time a session may be inactive before it expires.
	SessionTTL time.Duration
	// MaxSessions bounds the sessions; opening one more evicts the least recently active one.
	MaxSessions int
	// SessionWindow bounds how far a sequence number may be ahead of the acknowledged one.
	SessionWindow int
	// MaxSavedResults is the number of saved results, over all sessions, at which the window of
	// every session shrinks to 1/64 of SessionWindow.
	MaxSavedResults int
	// MaxSavedBytes bounds the memory of all saved results. Beyond it, new results are kept only in
	// the engine.
	MaxSavedBytes int
	// MaxResult bounds the total size of the values in one result. A command with a larger result
	// gets StatusInvalid.
	MaxResult int
	// SessionResultValues times MaxValue is the size of a session's large results at which its
	// commands wait for acknowledgements. GroupResultValues times MaxValue is the limit for all
	// sessions together, above which sessions are evicted (MACH-19).
	SessionResultValues, GroupResultValues int
	// MaxExpiredSessions bounds the sessions that one entry expires, so that a jump of the log time
	// does not make that entry slow. Later entries expire the rest, which are already rejected.
	MaxExpiredSessions int
	// MaxSweep bounds the attachments that one CmdAdvanceLeaseTime processes. Later commands
	// process the rest.
	MaxSweep int
	// MaxLeases bounds the leases of a group, which are all kept in memory. Below LevelBounds the
	// limit is half as large.
	MaxLeases int
	// MaxPrepared bounds the number of prepared transactions, and MaxPreparedBytes the size of
	// their operations, which are kept in memory. From LevelBounds on, MaxPreparedBytes also bounds
	// the values that they have read, which are kept in the engine. A CmdPrepare that exceeds these
	// limits gets StatusBlocked, as it does for a locked key, and its coordinator retries later.
	MaxPrepared, MaxPreparedBytes int
	// MaxLockQueues and MaxLockQueueBytes bound the index of the queues of distributed locks. They
	// do not affect the results of commands, so they may differ between replicas.
	MaxLockQueues, MaxLockQueueBytes int
	// MaxJournalBytes is how much of its newest changes the journal keeps for watches, unless the log
	// is compacted earlier. It holds up to twice as much. This limit may differ between replicas.
	MaxJournalBytes int
	// KeyCountBytes bounds the memory with which the keyspaces of a group count their keys quickly.
	// This limit may differ between replicas.
	KeyCountBytes int
	// MaxLevel is the highest supported feature level. It is feature.MaxLevel, except in tests that
	// simulate older versions of the program.
	MaxLevel uint64
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// MaxTxnRead bounds the total size of the values that a transaction reads outside its coordinator
// partition. They are part of the CmdCommit entry and of its saved result.
func (l *Limits) MaxTxnRead() int { return l.MaxResult / 2 }

// maxRewritten bounds the total size of the values that the Expire operations of one command write
// again, because a prepared transaction stores them all in one record.
func (l *Limits) maxRewritten() int { return l.MaxResult / 2 }

// maxRangeBytes bounds the total size of the values that the range checks of one command scan.
func (l *Limits) maxRangeBytes() int { return 4 * l.MaxResult }

// maxDeletedKeyBytes bounds the total size of the keys that a range delete deletes in a partition,
// and maxDeleteScan that of the keys and values that it scans.
func (l *Limits) maxDeletedKeyBytes() int { return 2 * l.MaxResult }
func (l *Limits) maxDeleteScan() int      { return 16 * l.MaxResult }

// DefaultLimits returns the default limits of a partition.
func DefaultLimits() Limits {
	return Limits{
		MaxKey:          4 << 10,
		MaxValue:        1 << 20,
		MaxOps:          kvop.PortableOps,
		SessionTTL:      10 * time.Minute,
		MaxSessions:     1 << 16,
		SessionWindow:   1024,
		MaxSavedResults: 1 << 20,
		MaxSavedBytes:   64 << 20,
		MaxLevel:        feature.MaxLevel,

		MaxResult:           32 << 20,
		SessionResultValues: 64,
		GroupResultValues:   1024,
		MaxExpiredSessions:  64,
		MaxSweep:            1000,
		MaxLeases:           1 << 17,
		MaxPrepared:         4096,
		MaxPreparedBytes:    64 << 20,
		MaxLockQueues:       1024,
		MaxLockQueueBytes:   8 << 20,
		MaxJournalBytes:     32 << 20,
		KeyCountBytes:       4 << 20,
	}
}

// check returns an error for the first invalid limit.
func (l *Limits) check() error {
	for _, f := range []struct {
		name string
		v    int64
	}{
		{"MaxKey", int64(l.MaxKey)},
		{"MaxValue", int64(l.MaxValue)},
		{"MaxOps", int64(l.MaxOps)},
		{"SessionTTL", int64(l.SessionTTL)},
		{"MaxSessions", int64(l.MaxSessions)},
		{"SessionWindow", int64(l.SessionWindow)},
		{"MaxSavedResults", int64(l.MaxSavedResults)},
		{"MaxSavedBytes", int64(l.MaxSavedBytes)},
		{"MaxResult", int64(l.MaxResult)},
		{"SessionResultValues", int64(l.SessionResultValues)},
		{"GroupResultValues", int64(l.GroupResultValues)},
		{"MaxExpiredSessions", int64(l.MaxExpiredSessions)},
		{"MaxSweep", int64(l.MaxSweep)},
		{"MaxLeases", int64(l.MaxLeases)},
		{"MaxPrepared", int64(l.MaxPrepared)},
		{"MaxPreparedBytes", int64(l.MaxPreparedBytes)},
		{"MaxLockQueues", int64(l.MaxLockQueues)},
		{"MaxLockQueueBytes", int64(l.MaxLockQueueBytes)},
		{"MaxLevel", int64(l.MaxLevel)},
	} {
		if f.v <= 0 {
			return fmt.Errorf("machine: limit %s is %d, it must be positive", f.name, f.v)
		}
	}
	return nil
}

var errNoOps = errors.New("the command has no operations")

// Check returns the reason why Apply gives a command StatusInvalid whatever the state, or nil.
func (l *Limits) Check(c *Command) error {
	spec := c.Kind.spec()
	if spec.check != nil {
		if err := spec.check(c); err != nil {
			return err
		}
	}
	switch {
	case !spec.hasOps:
		return nil
	case len(c.Ops) == 0:
		return errNoOps
	case !l.allowsOpCount(c, l.MaxLevel):
		most := kvop.OpLimit(l.MaxLevel, l.MaxOps)
		return fmt.Errorf("the command has %d operations, the limit is %d, of which %d may be other than gets", len(c.Ops), most.Total, most.Writes)
	}
	var rangeKeys uint64
	for i := range c.Ops {
		if err := cmp.Or(c.Ops[i].Check(l.OpLimits()), c.Ops[i].Kind.CheckAlone(len(c.Ops))); err != nil {
			return err
		}
		if c.Ops[i].Kind == kvop.CheckRange {
			rangeKeys += c.Ops[i].RangeArgs.Expect.Count
		}
	}
	if rangeKeys > kvop.MaxRangeKeys {
		return kvop.TooManyRangeKeys(rangeKeys)
	}
	return nil
}

// allowsOpCount reports whether a feature level allows as many operations as a command has.
func (l *Limits) allowsOpCount(c *Command, level uint64) bool {
	var count kvop.OpCount
	for i := range c.Ops {
		count.Add(c.Ops[i].Kind)
	}
	return count.Within(kvop.OpLimit(level, l.MaxOps))
}

// OpLimits returns the limits that apply to each operation.
func (l *Limits) OpLimits() kvop.Limits { return kvop.Limits{MaxKey: l.MaxKey, MaxValue: l.MaxValue} }
