package machine

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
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
		MaxLevel:        feature.MaxLevel,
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
	errNoOps        = errors.New("the command has no operations")
	errSeqZero      = errors.New("a command in a session needs a request number of at least 1")
	errSeqNoSession = errors.New("a request number needs a session")

	errTxn = errors.New("the part of a transaction is incomplete")

	errRestoreZero = errors.New("a restore needs an id of at least 1")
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
		if err := c.Ops[i].Check(l.OpLimits()); err != nil {
			return err
		}
	}
	return nil
}

// OpLimits returns the limits that apply to each operation.
func (l *Limits) OpLimits() kvop.Limits { return kvop.Limits{MaxKey: l.MaxKey, MaxValue: l.MaxValue} }
