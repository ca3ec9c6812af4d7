package machine

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Level is the lowest feature level that knows the command, as far as it is above LevelRestore.
func (c *Command) Level() uint64 {
	if c.Kind == CmdRaiseVersions {
		return feature.LevelBounds
	}
	level := uint64(feature.LevelFirst)
	if c.Kind.ofTxn() {
		level = feature.LevelTxn
	} else if c.Kind > CmdEndRestore {
		level = feature.LevelLeases
	}
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case op.HasUser(), op.Kind == kvop.Restore && op.TTL != 0:
			return feature.LevelBounds
		case op.Expiry, op.Kind == kvop.Expire, op.Kind == kvop.LeasedPut && c.Kind == CmdPrepare:
			level = feature.LevelExpiry
		case op.Kind >= kvop.Increment:
			level = max(level, feature.LevelLeases)
		}
	}
	return level
}

// prepare makes the sums of the increments and looks for leases and times, before anything is
// written: a command with an impossible operation changes nothing. Like all operations these see
// the writes of earlier ones.
func (m *Machine) prepare(c *Command, res *Result) (err error) {
	if res.Status != StatusOK {
		return nil
	}
	rewritten := 0
	for i := range c.Ops {
		op := &c.Ops[i]
		switch {
		case op.Kind == kvop.Get && op.Expiry:
			if res.Ops[i].TTL, err = m.leftAfter(c.Ops[:i], op.Key); err != nil {
				return err
			}
		case op.Kind == kvop.Expire:
			m.missed = c.Kind != CmdPrepare // the log does not have the value
			if err := m.resolveExpire(c.Ops, res.Ops, i); err != nil {
				return err
			}
			if rewritten += len(op.Value); rewritten > maxRewritten {
				res.Ops, res.Status = nil, StatusInvalid
				return nil
			}
			continue
		}
		if op.Kind < kvop.Increment || op.Kind > kvop.Increment && m.leaseHolds(c.Ops[:i], op) {
			continue
		}
		now, err := m.readAfter(c.Ops[:i], res.Ops, op.Key)
		if err != nil {
			return err
		}
		if op.Kind == kvop.Increment {
			if sum, ok := Sum(&now, op.Delta); ok {
				res.Ops[i].Value = sum
				continue
			}
		}
		clear(res.Ops)
		now.CondFailed = true
		res.Ops[i], res.Status = now, StatusConditionFailed
		return nil
	}
	return nil
}

// readAfter reads a key as it will be after operations whose sums are made. Version is that of the
// value before the command.
func (m *Machine) readAfter(ops []kvop.Op, results []OpResult, key []byte) (OpResult, error) {
	now, err := m.read(key)
	if err != nil {
		return now, err
	}
	for i := len(ops) - 1; i >= 0; i-- {
		if op := &ops[i]; changesKey(op) && bytes.Equal(op.Key, key) {
			now.Found, now.Value = op.Kind != kvop.Delete, op.Value
			if op.Kind == kvop.Increment {
				now.Value = results[i].Value
			}
			break
		}
	}
	return now, nil
}

// changesKey reports whether an evaluated operation changes its key. An Expire that does so has
// been turned into a put by then.
func changesKey(op *kvop.Op) bool { return op.Kind.Writes() && op.Kind != kvop.Expire }

// Sum returns the sum of a counter and delta. It fails if the value is no integer in the form that
// Sum writes, or if the sum has more than 64 bits.
func Sum(counter *OpResult, delta int64) (sum []byte, ok bool) {
	n, ok := int64(0), true
	if counter.Found {
		if n, ok = Integer(counter.Value); !ok {
			return nil, false
		}
	}
	if total := n + delta; (total > n) == (delta > 0) || delta == 0 {
		return strconv.AppendInt(nil, total, 10), true
	}
	return nil, false
}

// IncrementError says why a value cannot be incremented.
func IncrementError(key, value []byte) string {
	if _, ok := Integer(value); ok {
		return fmt.Sprintf("key %.100q is %s, and the sum has more than 64 bits", key, value)
	}
	return fmt.Sprintf("key %.100q is no counter: its value is %.40q, not a decimal integer", key, value)
}

// Integer returns the number in a value that can be incremented: decimal digits without leading
// zeros, after a - if it is negative.
func Integer(value []byte) (n int64, ok bool) {
	const longest = len("-9223372036854775808")
	if len(value) > longest {
		return 0, false
	}
	n, err := strconv.ParseInt(string(value), 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == string(value)
}
