package machine_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// drawn is a log with, per entry, the decoded command (nil: a no-op).
type drawn struct {
	entries  []raft.Entry
	commands []*machine.Command
	// raised is set if the first entry raises the level, and some of the others restore a backup.
	raised bool
}

func (d *drawn) add(e raft.Entry, c *machine.Command) {
	if c != nil {
		e.Data = machine.AppendCommand(nil, c)
	}
	d.entries, d.commands = append(d.entries, e), append(d.commands, c)
}

// drawnBase is the base of all drawn restores.
const drawnBase = 50

// drawRestore draws a command of a restore.
func drawRestore(t *rapid.T, index uint64) *machine.Command {
	c := &machine.Command{
		Kind:    rapid.SampledFrom([]machine.CommandKind{machine.CmdBeginRestore, machine.CmdRestore, machine.CmdRestore, machine.CmdEndRestore}).Draw(t, "restore"),
		Session: uint64(max(1, rapid.IntRange(-8, 2).Draw(t, "id"))),
	}
	switch {
	case index == 2:
		c.Kind, c.Seq = machine.CmdBeginRestore, drawnBase
	case c.Kind == machine.CmdBeginRestore:
		c.Seq = rapid.SampledFrom([]uint64{0, drawnBase}).Draw(t, "base")
	case c.Kind == machine.CmdRestore:
		for range rapid.IntRange(1, 3).Draw(t, "ops") {
			key, version := rapid.IntRange('a', 'd').Draw(t, "key"), rapid.IntRange(1, drawnBase).Draw(t, "version")
			c.Ops = append(c.Ops, kvop.Op{Kind: kvop.Restore, Key: []byte{byte(key)}, Value: []byte("restored"), Version: uint64(version)})
		}
	}
	return c
}

// sessionAt is the id of the session that a drawn log opens at an index.
func sessionAt(index uint64, raised bool) uint64 {
	if !raised {
		return index
	}
	return raisedSessions()[index]
}

var raisedSessions = sync.OnceValue(func() map[uint64]uint64 {
	l := tinyLimits()
	l.MaxSessions = 1000
	m, ids := open(panicking{}, openEngine(panicking{}, vfs.NewMem(), 0), l), map[uint64]uint64{}
	for index := uint64(1); index <= 100; index++ {
		c := machine.Command{Kind: machine.CmdOpenSession}
		if index == 1 {
			c = raise(feature.MaxLevel, 9)
		}
		out, err := m.Apply([]raft.Entry{{Index: index, Data: machine.AppendCommand(nil, &c)}}, nil)
		require.NoError(panicking{}, err)
		ids[index] = out[0].Session
	}
	return ids
})

// panicking is a TestingT for code that runs outside any single test.
type panicking struct{}

func (panicking) Errorf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (panicking) FailNow()                          {}

func drawOp(t *rapid.T, index uint64, raised bool) kvop.Op {
	op := kvop.Op{
		Kind: rapid.SampledFrom([]kvop.Kind{kvop.Put, kvop.Put, kvop.Get, kvop.Delete}).Draw(t, "op"),
		Cond: rapid.SampledFrom([]kvop.CondKind{
			kvop.CondNone, kvop.CondNone, kvop.CondNone,
			kvop.CondAbsent, kvop.CondExists, kvop.CondVersion, kvop.CondValue,
		}).Draw(t, "cond"),
		Key: []byte{byte(rapid.IntRange('a', 'd').Draw(t, "key"))},
	}
	value := func() []byte {
		size := rapid.SampledFrom([]int{0, 1, 1, 40, 2000}).Draw(t, "size")
		return bytes.Repeat([]byte{byte(rapid.IntRange('x', 'y').Draw(t, "value"))}, size)
	}
	if op.Kind == kvop.Put {
		op.Value = value()
	}
	if raised {
		drawCounter(t, &op)
		drawLeased(t, &op)
		drawExpiry(t, &op)
	}
	switch op.Cond {
	case kvop.CondVersion:
		op.CondVersion = max(1, index-uint64(rapid.IntRange(0, 8).Draw(t, "age")))
		if rapid.Bool().Draw(t, "restored") {
			op.CondVersion += drawnBase
		}
	case kvop.CondValue:
		op.CondValue = value()
	}
	return op
}

// drawCounter turns some operations into increments and some values into numbers.
func drawCounter(t *rapid.T, op *kvop.Op) {
	switch rapid.IntRange(0, 4).Draw(t, "counter") {
	case 0:
		op.Kind, op.Value = kvop.Increment, nil
		op.Delta = rapid.SampledFrom([]int64{0, 1, -1, 5, math.MaxInt64, math.MinInt64}).Draw(t, "delta")
	case 1:
		if op.Kind == kvop.Put {
			op.Value = []byte(rapid.SampledFrom([]string{"0", "-7", "-0", "007", "+1", "", "9223372036854775807", "9223372036854775808"}).Draw(t, "number"))
		}
	}
}

// drawLeased gives some operations a lease or a TTL.
func drawLeased(t *rapid.T, op *kvop.Op) {
	kind := rapid.IntRange(0, 12).Draw(t, "leased")
	if kind > 4 {
		return
	}
	op.Delta = 0
	op.Kind = kvop.LeasedPut + kvop.Kind(max(0, kind-1))
	if op.Kind != kvop.LeasedPut {
		op.Value = nil
	}
	if kind > 0 {
		op.Lease = kvop.LeaseBit | uint64(rapid.IntRange(1, 3).Draw(t, "lease"))
	}
	if kind == 0 || op.Kind == kvop.GrantLease {
		op.TTL = time.Duration(rapid.IntRange(1, 3).Draw(t, "ttl")) * time.Second
	}
}

// drawExpiry makes some operations read, preserve or change the TTL of their key.
func drawExpiry(t *rapid.T, op *kvop.Op) {
	switch rapid.IntRange(0, 5).Draw(t, "expiry") {
	case 0, 1, 2:
		op.Expiry = op.Kind == kvop.Put || op.Kind == kvop.Get || op.Kind == kvop.Increment
	case 3:
		*op = kvop.Op{Kind: kvop.Expire, Key: op.Key, Cond: op.Cond}
		op.TTL = time.Duration(rapid.IntRange(0, 3).Draw(t, "ttl")) * time.Second
		op.If = kvop.ExpireIf(max(0, rapid.IntRange(-10, 15).Draw(t, "if")))
	}
}

// drawLog draws a log in which a few sessions send, repeat and reorder requests, acknowledge some,
// and expire.
func drawLog(t *rapid.T) drawn {
	var d drawn
	opened := []uint64{0, 999}
	now, term := int64(0), uint64(1)
	if d.raised = rapid.Bool().Draw(t, "raised"); d.raised {
		c := raise(feature.MaxLevel, 9)
		d.add(raft.Entry{Index: 1, Term: term}, &c)
	}
	n := rapid.IntRange(len(d.entries)+1, 80).Draw(t, "entries")
	for i := len(d.entries); i < n; i++ {
		term += uint64(rapid.IntRange(0, 20).Draw(t, "election") / 20)
		e := raft.Entry{Index: uint64(i) + 1, Term: term}
		kind := rapid.IntRange(0, 19).Draw(t, "kind")
		if kind == 0 {
			e.Kind = raft.EntryNoOp
			d.add(e, nil)
			continue
		}
		if d.raised && kind == 6 {
			d.add(e, &machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: rapid.SampledFrom([]uint64{0, 2e7, 4e8, 1e9, 9e9}).Draw(t, "elapsed")})
			continue
		}
		if d.raised && (rapid.IntRange(0, 5).Draw(t, "restores") == 0 || e.Index == 2 && rapid.Bool().Draw(t, "begins")) {
			d.add(e, drawRestore(t, e.Index))
			continue
		}
		now += rapid.SampledFrom([]int64{0, 0, 1, 5, -3, 30, 101}).Draw(t, "time")
		recent := opened[max(0, len(opened)-rapid.IntRange(1, 6).Draw(t, "session")):][0]
		c := &machine.Command{Kind: machine.CmdApply, Time: now, Session: recent}
		switch {
		case kind <= 3:
			c.Kind, c.Session = machine.CmdOpenSession, 0
			opened = append(opened, sessionAt(e.Index, d.raised))
		case kind == 4:
			c.Kind = machine.CmdCloseSession
		case kind == 5:
			c.Kind = machine.CmdKeepAlive
			c.Acked = uint64(rapid.IntRange(0, 6).Draw(t, "acked"))
		default:
			if c.Session != 0 {
				c.Seq = uint64(rapid.IntRange(1, 12).Draw(t, "seq"))
				c.Acked = uint64(max(0, rapid.IntRange(-10, 8).Draw(t, "acked")))
			}
			for range rapid.IntRange(1, 3).Draw(t, "ops") {
				c.Ops = append(c.Ops, drawOp(t, e.Index, d.raised))
			}
		}
		d.add(e, c)
	}
	return d
}

// feed applies the entries in pieces of drawn sizes.
func feed(t *rapid.T, m *machine.Machine, entries []raft.Entry) []machine.Result {
	var out []machine.Result
	for len(entries) > 0 {
		n := rapid.IntRange(1, min(12, len(entries))).Draw(t, "piece")
		var err error
		out, err = m.Apply(entries[:n], out)
		require.NoError(t, err)
		entries = entries[n:]
	}
	return out
}

// requireSame compares results, taking a nil and an empty value as equal.
func requireSame(t *rapid.T, want, got machine.Result) {
	require.Len(t, got.Ops, len(want.Ops))
	for i := range want.Ops {
		require.Equal(t, string(want.Ops[i].Value), string(got.Ops[i].Value))
		want.Ops[i].Value, got.Ops[i].Value = nil, nil
	}
	want.Ops, got.Ops = append([]machine.OpResult{}, want.Ops...), append([]machine.OpResult{}, got.Ops...)
	require.Equal(t, want, got)
}

// Goal: all results and reads match the model. Method: random logs with retries and expiry.
func TestTheMachineDoesWhatTheModelDoes(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d := drawLog(t)
		m := open(t, openEngine(t, vfs.NewMem(), 0), tinyLimits())
		ref := newModel(tinyLimits(), d.raised)
		got := feed(t, m, d.entries)
		for i := range d.entries {
			requireSame(t, cloneResult(ref.apply(d.entries[i], d.commands[i])), cloneResult(got[i]))
		}
		for key := 'a'; key <= 'd'; key++ {
			want := ref.look([]byte{byte(key)})
			is, err := m.Get([]byte{byte(key)})
			if ref.restoring {
				require.ErrorIs(t, err, machine.ErrRestoring)
				continue
			}
			require.NoError(t, err)
			require.Equal(t, want.Found, is.Found)
			require.Equal(t, want.Version, is.Version)
			require.Equal(t, string(want.Value), string(is.Value))
		}
		require.Equal(t, len(ref.sessions), m.Sessions())
		require.Equal(t, ref.now, m.LogTime())
	})
}

// cloneResult copies the operations, so that a comparison may change them.
func cloneResult(r machine.Result) machine.Result {
	r.Ops, r.Changes = append([]machine.OpResult(nil), r.Ops...), nil
	return r
}

// Goal: batches and restarts change no result, hash or record (MACH-8). Method: one log in two
// machines.
func TestSplitsAndRestartsDoNotMatter(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d := drawLog(t)
		one := openEngine(t, vfs.NewMem(), 0)
		two := openEngine(t, vfs.NewMem(), 0)
		m1, m2 := open(t, one, tinyLimits()), open(t, two, tinyLimits())
		results1 := feed(t, m1, d.entries)
		var results2 []machine.Result
		for rest := d.entries; len(rest) > 0; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "until restart")
			results2 = append(results2, feed(t, m2, rest[:n])...)
			rest = rest[n:]
			m2 = open(t, two, tinyLimits())
		}
		for i := range results1 {
			requireSame(t, cloneResult(results1[i]), cloneResult(results2[i]))
		}
		require.Equal(t, m1.Hash(), m2.Hash())
		require.Equal(t, contents(t, one), contents(t, two))
	})
}

// Goal: a crash leaves the state of one log index, from which replay reaches the same final state
// (MACH-2; mutants COMM-12, COMM-13). Method: crash with random loss, replay, and compare with a
// machine that did not crash.
func TestReplayAfterACrashLeadsToTheSameState(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d := drawLog(t)
		steady := openEngine(t, vfs.NewMem(), 0)
		m := open(t, steady, tinyLimits())
		at := []map[string]string{contents(t, steady)}
		hash := []uint64{0}
		for i := range d.entries {
			_, err := m.Apply(d.entries[i:i+1], nil)
			require.NoError(t, err)
			at, hash = append(at, contents(t, steady)), append(hash, m.Hash())
		}

		fs := vfs.NewCrashableMem()
		every := rapid.IntRange(1, 5).Draw(t, "flush every")
		var applied uint64
		for applied < uint64(len(d.entries)) {
			e := openEngine(t, fs, every)
			m := open(t, e, tinyLimits())
			applied, _ = m.Applied()
			require.Equal(t, at[applied], contents(t, e))
			require.Equal(t, hash[applied], m.Hash())
			n := rapid.IntRange(1, len(d.entries)).Draw(t, "until crash")
			end := min(int(applied)+n, len(d.entries))
			feed(t, m, d.entries[applied:end])
			if end == len(d.entries) {
				require.NoError(t, e.Flush())
			}
			seed := rapid.Uint64().Draw(t, "crash")
			fs = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(seed % 101), RNG: rand.New(rand.NewPCG(seed, 0))})
			applied = crashedAt(t, fs)
		}
		require.Equal(t, uint64(len(d.entries)), applied)
	})
}

// crashedAt is the applied index that survived.
func crashedAt(t *rapid.T, fs vfs.FS) uint64 {
	e := openEngine(t, fs, 0)
	index, _ := open(t, e, tinyLimits()).Applied()
	require.NoError(t, e.Close())
	return index
}
