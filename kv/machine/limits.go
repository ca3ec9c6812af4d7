package machine

import (
	"errors"
	"fmt"
	"time"
)

// Limits bound commands and the machine's memory. They affect the results of commands, so they must
// be the same on all replicas of a group: otherwise the state hashes differ and the replica is
// stopped (MACH-8).
type Limits struct {
	// MaxKey and MaxValue bound keys and values, in bytes.
	MaxKey   int
	MaxValue int
	// MaxOps bounds the operations of one command.
	MaxOps int
	// SessionTTL is the log time after which an inactive session expires.
	SessionTTL time.Duration
	// MaxSessions bounds the sessions; opening one more evicts the least recently active one.
	MaxSessions int
	// SessionWindow bounds how far Seq may be ahead of the acknowledged numbers.
	SessionWindow int
	// MaxSavedResults bounds the saved results of all sessions: from then on each session's window
	// is 1/64 of SessionWindow.
	MaxSavedResults int
	// MaxSavedBytes bounds the memory of all saved results; beyond it new ones are only kept in the
	// engine.
	MaxSavedBytes int
	// MaxLevel is the highest supported feature level: that of the package, except in tests with
	// several versions.
	MaxLevel uint64
}

// maxResult bounds the values in one result, in bytes: a command with a larger result gets
// StatusInvalid. Like the limits it must never change.
const maxResult = 32 << 20

// DefaultLimits returns the default limits of a partition.
func DefaultLimits() Limits {
	return Limits{
		MaxKey:          4 << 10,
		MaxValue:        1 << 20,
		MaxOps:          128,
		SessionTTL:      10 * time.Minute,
		MaxSessions:     1 << 16,
		SessionWindow:   1024,
		MaxSavedResults: 1 << 20,
		MaxSavedBytes:   64 << 20,
		MaxLevel:        MaxLevel,
	}
}

// check returns the first invalid limit.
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
		{"MaxLevel", int64(l.MaxLevel)},
	} {
		if f.v <= 0 {
			return fmt.Errorf("machine: limit %s is %d, it must be positive", f.name, f.v)
		}
	}
	return nil
}

var (
	errKeyEmpty     = errors.New("the key is empty; keys have at least one byte")
	errNoOps        = errors.New("the command has no operations")
	errCondVersion  = errors.New("a condition needs a version of at least 1; use CondAbsent for a missing key")
	errSeqZero      = errors.New("a command in a session needs a request number of at least 1")
	errSeqNoSession = errors.New("a request number needs a session")

	errTxn = errors.New("the part of a transaction is incomplete")

	errRestoreZero    = errors.New("a restore needs an id of at least 1")
	errRestoreVersion = errors.New("a restored key needs a version of at least 1")
)

// Check returns why a command gets StatusInvalid, nil if it does not. Callers use it to refuse
// early; Apply uses the same rule.
func (l *Limits) Check(c *Command) error {
	switch {
	case c.Kind >= CmdBeginRestore && c.Kind <= CmdEndRestore && c.Session == 0:
		return errRestoreZero
	case c.Kind == CmdBeginRestore && c.Seq > MaxRestoreBase:
		return fmt.Errorf("the base of the restore is %d, the limit is %d", c.Seq, uint64(MaxRestoreBase))
	case c.Kind == CmdRaiseVersions && c.Seq > MaxRestoreBase:
		return fmt.Errorf("the version floor is %d, the limit is %d", c.Seq, uint64(MaxRestoreBase))
	case c.Kind.ofTxn() && !c.validTxn():
		return errTxn
	case !c.Kind.hasOps():
		return nil
	case len(c.Ops) == 0:
		return errNoOps
	case len(c.Ops) > l.MaxOps:
		return fmt.Errorf("the command has %d operations, the limit is %d", len(c.Ops), l.MaxOps)
	case c.Kind == CmdApply && c.Session != 0 && c.Seq == 0:
		return errSeqZero
	case c.Kind == CmdApply && c.Session == 0 && c.Seq != 0:
		return errSeqNoSession
	}
	for i := range c.Ops {
		if err := l.checkOp(&c.Ops[i]); err != nil {
			return err
		}
	}
	return nil
}

func (l *Limits) checkOp(op *Op) error {
	switch {
	case len(op.Key) == 0:
		return errKeyEmpty
	case len(op.Key) > l.MaxKey:
		return fmt.Errorf("the key has %d bytes, the limit is %d", len(op.Key), l.MaxKey)
	case len(op.Value) > l.MaxValue:
		return fmt.Errorf("the value has %d bytes, the limit is %d", len(op.Value), l.MaxValue)
	case len(op.CondValue) > l.MaxValue:
		return fmt.Errorf("the expected value has %d bytes, the limit is %d", len(op.CondValue), l.MaxValue)
	case op.Cond == CondVersion && op.CondVersion == 0:
		return errCondVersion
	case op.Kind == OpRestore && op.Version == 0:
		return errRestoreVersion
	case op.Kind == OpRestore && (op.TTL < 0 || op.TTL > MaxTTL):
		return fmt.Errorf("the TTL of a restored key is %v, the limit is %v", op.TTL, MaxTTL)
	case op.Kind >= OpLeasedPut:
		return op.checkLease()
	}
	return nil
}
