package machine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// commandSpec is one row of the table of commands. Every field but name affects the replicated
// state, so changing it requires a new feature level.
type commandSpec struct {
	name string
	// level is the feature level that introduced the command.
	level uint64
	// hasOps is set if the command has operations, txn if it has a TxnPart, and keyspace if it has
	// a KeyspacePart.
	hasOps, txn, keyspace bool
	// duringRestore is set if the command is executed while a restore is in progress. Other
	// commands get StatusRestoring.
	duringRestore bool
	// ignoresLogTime is set if the command neither advances the log time nor expires or evicts
	// sessions.
	ignoresLogTime bool
	// needsNewBatch, if not nil, reports whether the command is going to scan the engine. A scan
	// does not see the current batch, which therefore has to be applied to the engine first.
	needsNewBatch func(*state) bool
	// check, if not nil, validates the arguments other than Ops.
	check func(*Command) error
	// run executes a valid command and fills in its result. An error is fatal for the machine.
	run func(*state, *Command, *Result) error
}

// commands is commandTable, for the code that looks up a row. Some handlers use the codec, which
// consults the table, and Go would reject that as an initialization cycle without this indirection.
var commands []commandSpec

func init() { commands = commandTable[:] }

// commandTable describes every command. It is indexed by kind.
var commandTable = [...]commandSpec{
	CmdApply: {
		name: "apply", level: feature.LevelFirst, hasOps: true, check: checkSequenceNumber,
		run: func(s *state, c *Command, res *Result) error {
			if c.Session == 0 {
				return s.executor.execute(c, res)
			}
			return s.sessions.runOnce(c, res, s.executor)
		},
	},
	CmdOpenSession: {
		name: "open session", level: feature.LevelFirst,
		run: func(s *state, _ *Command, res *Result) error { s.sessions.open(res); return nil },
	},
	CmdCloseSession: {
		name: "close session", level: feature.LevelFirst,
		run: func(s *state, c *Command, res *Result) error { s.sessions.close(c, res); return nil },
	},
	CmdKeepAlive: {
		name: "keep alive", level: feature.LevelFirst,
		run: func(s *state, c *Command, res *Result) error { s.sessions.keepAlive(c, res); return nil },
	},
	CmdRaiseLevel: {
		name: "raise level", level: feature.LevelFirst, duringRestore: true,
		needsNewBatch: func(s *state) bool { return s.expiries.any() },
		run:           (*state).raiseLevel,
	},
	CmdBeginRestore: {
		name: "begin restore", level: feature.LevelRestore, duringRestore: true, check: checkBeginRestore,
		run: func(s *state, c *Command, res *Result) error { return s.restorer.begin(c, res) },
	},
	CmdRestore: {
		name: "restore", level: feature.LevelRestore, hasOps: true, duringRestore: true, check: checkRestoreID,
		run: func(s *state, c *Command, res *Result) error { return s.restorer.writeKeys(c, res) },
	},
	CmdEndRestore: {
		name: "end restore", level: feature.LevelRestore, duringRestore: true, check: checkRestoreID,
		run: func(s *state, c *Command, res *Result) error { return s.restorer.end(c, res) },
	},
	CmdAdvanceLeaseTime: {
		name: "advance lease time", level: feature.LevelLeases, duringRestore: true, ignoresLogTime: true,
		needsNewBatch: func(*state) bool { return true },
		run: func(s *state, c *Command, res *Result) error {
			if err := s.expiries.advance(c, res); err != nil {
				return err
			}
			return s.keyspaces.advance(c)
		},
	},
	CmdPrepare: {
		name: "prepare", level: feature.LevelTxn, hasOps: true, txn: true, check: checkPrepare,
		run: func(s *state, c *Command, res *Result) error { return s.participant.prepare(c, res) },
	},
	CmdCommitPrepared: {
		name: "commit prepared", level: feature.LevelTxn, txn: true,
		run: func(s *state, c *Command, res *Result) error { return s.participant.commitPrepared(c, res) },
	},
	CmdAbortPrepared: {
		name: "abort prepared", level: feature.LevelTxn, txn: true,
		run: func(s *state, c *Command, _ *Result) error { s.participant.abortPrepared(c); return nil },
	},
	CmdCommit: {
		name: "commit", level: feature.LevelTxn, hasOps: true, txn: true, check: checkCommit,
		run: func(s *state, c *Command, res *Result) error { return s.coordinator.commit(c, res) },
	},
	CmdQueryDecision: {
		name: "query decision", level: feature.LevelTxn, txn: true, check: checkQueryDecision,
		run: func(s *state, c *Command, res *Result) error { s.coordinator.queryDecision(c, res); return nil },
	},
	CmdForget: {
		name: "forget", level: feature.LevelTxn, txn: true,
		run: func(s *state, c *Command, _ *Result) error { s.coordinator.forget(c); return nil },
	},
	CmdRaiseVersions: {
		name: "raise versions", level: feature.LevelBounds, check: checkVersionFloor,
		run: func(s *state, c *Command, res *Result) error { s.restorer.raise(c.Seq, res); return nil },
	},
	CmdKeyspace: {
		name: "keyspace", level: feature.LevelKeyspaces, keyspace: true,
		check: func(c *Command) error { return cmp.Or(checkSequenceNumber(c), c.Keyspace.Check()) },
		run: func(s *state, c *Command, res *Result) error {
			if c.Session == 0 {
				return s.keyspaces.execute(c, res)
			}
			return s.sessions.runOnce(c, res, s.keyspaces)
		},
	},
	CmdRestoreKeyspace: {
		name: "restore keyspace", level: feature.LevelKeyspaces, keyspace: true, duringRestore: true,
		check: func(c *Command) error { return cmp.Or(checkRestoreID(c), c.Keyspace.Check()) },
		run: func(s *state, c *Command, res *Result) error {
			if !s.restorer.inProgress(c, res) {
				return nil
			}
			return s.keyspaces.execute(c, res)
		},
	},
}

// spec returns the row of a kind, or an empty row if the kind is unknown.
func (k CommandKind) spec() *commandSpec {
	if int(k) >= len(commands) {
		return &commands[0]
	}
	return &commands[k]
}

func (k CommandKind) valid() bool { return k.spec().run != nil }

// IsTxn reports whether the kind is a command of two-phase commit.
func (k CommandKind) IsTxn() bool { return k.spec().txn }

// String returns the name of the kind.
func (k CommandKind) String() string {
	if !k.valid() {
		return fmt.Sprintf("command %d", uint8(k))
	}
	return k.spec().name
}

// Level returns the lowest feature level that supports the command and all its operations.
func (c *Command) Level() uint64 {
	level := c.Kind.spec().level
	for i := range c.Ops {
		op := &c.Ops[i]
		level = max(level, op.Level())
		if c.Kind == CmdPrepare && op.Kind == kvop.LeasedPut {
			level = max(level, feature.LevelExpiry)
			if op.Lease != 0 {
				level = max(level, feature.LevelDeletion)
			}
		}
	}
	return level
}

var (
	errSeqZero       = errors.New("a command in a session needs a sequence number of at least 1")
	errSeqNoSession  = errors.New("a sequence number needs a session")
	errRestoreZero   = errors.New("a restore needs an ID of at least 1")
	errTxnID         = errors.New("the ID of the transaction is incomplete")
	errPreparedLease = errors.New("only the coordinator partition of a transaction can grant, renew or revoke a lease")
	errQueryRefs     = errors.New("a query for a decision must name exactly one prepared transaction")
)

func checkSequenceNumber(c *Command) error {
	switch {
	case c.Session != 0 && c.Seq == 0:
		return errSeqZero
	case c.Session == 0 && c.Seq != 0:
		return errSeqNoSession
	}
	return nil
}

func checkRestoreID(c *Command) error {
	if c.Session == 0 {
		return errRestoreZero
	}
	return nil
}

func checkBeginRestore(c *Command) error {
	if c.Session != 0 && c.Seq > MaxRestoreBase {
		return fmt.Errorf("the base of the restore is %d, the limit is %d", c.Seq, uint64(MaxRestoreBase))
	}
	return checkRestoreID(c)
}

func checkVersionFloor(c *Command) error {
	if c.Seq > MaxRestoreBase {
		return fmt.Errorf("the version floor is %d, the limit is %d", c.Seq, uint64(MaxRestoreBase))
	}
	return nil
}

func checkPrepare(c *Command) error {
	switch {
	case c.Txn.Coordinator == 0 || c.Session == 0 || c.Seq == 0:
		return errTxnID
	case slices.ContainsFunc(c.Ops, func(op kvop.Op) bool { return op.Lease != 0 && op.Kind != kvop.LeasedPut }):
		return errPreparedLease
	}
	return nil
}

func checkCommit(c *Command) error {
	if c.Session == 0 || c.Seq == 0 {
		return errTxnID
	}
	return nil
}

func checkQueryDecision(c *Command) error {
	if len(c.Txn.Refs) != 1 {
		return errQueryRefs
	}
	return nil
}
