package machine_test

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

func begin(id, base uint64) machine.Command {
	return machine.Command{Kind: machine.CmdBeginRestore, Session: id, Seq: base}
}

func restored(id uint64, key, value string, version uint64) machine.Command {
	return machine.Command{Kind: machine.CmdRestore, Session: id, Ops: []kvop.Op{
		{Kind: kvop.Restore, Key: []byte(key), Value: []byte(value), Version: version},
	}}
}

func end(id uint64) machine.Command {
	return machine.Command{Kind: machine.CmdEndRestore, Session: id}
}

// Goal: MACH-14, a restore passes through its phases once. Everything else is rejected meanwhile,
// and its own commands may be retried at any time. Method: each command in each phase.
func TestARestoreExcludesOtherCommands(t *testing.T) {
	r := newRig(t, tinyLimits())
	status := func(want machine.Status, c machine.Command) {
		t.Helper()
		require.Equal(t, want, r.do(c).Status)
	}
	r.do(raise(feature.LevelClusterID, 9))
	r.now = 5
	status(machine.StatusInvalid, begin(1, 100))
	require.EqualValues(t, 1, r.m.LogTime(), "an older program does not understand it")
	r.do(raise(feature.LevelRestore, 0))

	status(machine.StatusOK, put(0, 0, "a", "mine"))
	status(machine.StatusNotEmpty, begin(1, 0))
	status(machine.StatusNotEmpty, begin(1, 100))
	status(machine.StatusOtherRestore, restored(1, "a", "old", 7))
	status(machine.StatusOK, apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: []byte("a")}))
	s := r.openSession()
	status(machine.StatusInvalid, begin(0, 100))
	status(machine.StatusInvalid, begin(1, machine.MaxRestoreBase+1))
	status(machine.StatusOK, begin(2, 0)) // a dry run
	status(machine.StatusOK, begin(1, 100))
	for range 2 {
		status(machine.StatusOK, begin(1, 0))
		status(machine.StatusOK, begin(1, 100))
		status(machine.StatusOtherRestore, begin(1, 101))
		status(machine.StatusOtherRestore, begin(2, 100))
		status(machine.StatusOtherRestore, restored(2, "a", "other", 7))
		status(machine.StatusOtherRestore, end(2))
		status(machine.StatusInvalid, restored(1, "a", "old", 101))
		status(machine.StatusInvalid, restored(1, "a", "old", 0))
		status(machine.StatusOK, restored(1, "a", "old", 7))
		for _, c := range []machine.Command{
			put(0, 0, "a", "mine"), put(s, 1, "a", "mine"),
			{Kind: machine.CmdOpenSession},
			{Kind: machine.CmdKeepAlive, Session: s},
			{Kind: machine.CmdCloseSession, Session: s},
		} {
			status(machine.StatusRestoring, c)
		}
		_, err := r.m.Get([]byte("a"))
		require.ErrorIs(t, err, machine.ErrRestoring)
		_, _, err = r.m.Scan(nil, nil, 9, 9)
		require.ErrorIs(t, err, machine.ErrRestoring)
		_, err = r.m.View()
		require.ErrorIs(t, err, machine.ErrRestoring)
		r.reopen(tinyLimits())
	}
	status(machine.StatusOK, end(1))
	require.Equal(t, machine.OpResult{Found: true, Version: 7, Value: []byte("old")}, r.get("a"))
	res := r.do(put(s, 1, "a", "new"))
	require.Equal(t, res.Index+100, res.Ops[0].Version)
	require.Equal(t, res.Index+100, r.m.Newest())
	for range 2 {
		for _, c := range []machine.Command{begin(1, 0), begin(1, 100), restored(1, "a", "old", 7), end(1)} {
			status(machine.StatusRestored, c)
		}
		status(machine.StatusOtherRestore, begin(2, 100))
		require.Equal(t, res.Ops, r.do(put(s, 1, "a", "new")).Ops, "a repetition gets the first result")
		require.Equal(t, "new", string(r.get("a").Value))
		r.reopen(tinyLimits())
	}
}

// life is a key-value store that is restored into new clusters again and again. It remembers the
// versions that writes ever gave to each key.
type life struct {
	t       *rapid.T
	e       env.Engine
	m       *machine.Machine
	index   uint64
	newest  map[string]uint64
	present map[string]modelValue
}

func (l *life) do(c machine.Command) machine.Result {
	l.index++
	out, err := l.m.Apply([]raft.Entry{{Index: l.index, Term: 1, Data: machine.AppendCommand(nil, &c)}}, nil)
	require.NoError(l.t, err)
	return out[0]
}

// bootstrap starts a new cluster.
func (l *life) bootstrap() {
	l.e = openEngine(l.t, vfs.NewMem(), 0)
	l.m, l.index = open(l.t, l.e, tinyLimits()), 0
	l.do(raise(feature.LevelRestore, 9))
}

// wrote records a write, whose version must be higher than any that the key ever had.
func (l *life) wrote(key string, res machine.Result) {
	require.Equal(l.t, machine.StatusOK, res.Status)
	require.Greater(l.t, res.Ops[0].Version, l.newest[key], "the version of %s went back", key)
	l.newest[key] = res.Ops[0].Version
}

// restore moves everything to a new cluster.
func (l *life) restore() {
	pairs, _, err := l.m.Scan(nil, nil, 100, 1<<20)
	require.NoError(l.t, err)
	base := l.m.Newest() + rapid.Uint64Range(0, 3).Draw(l.t, "above")
	l.bootstrap()
	require.Equal(l.t, machine.StatusOK, l.do(begin(5, base)).Status)
	for _, p := range pairs {
		require.Equal(l.t, machine.StatusOK, l.do(restored(5, string(p.Key), string(p.Value), p.Version)).Status)
	}
	require.Equal(l.t, machine.StatusOK, l.do(end(5)).Status)
}

// install moves the state to another replica.
func (l *life) install() {
	x := export(l.t, l.m)
	e := openEngine(l.t, vfs.NewMem(), 0)
	m := open(l.t, e, tinyLimits())
	s, err := m.Stage(stageID(x))
	require.NoError(l.t, err)
	for !copyChunks(l.t, x, s, 20, 2) {
		m = open(l.t, e, tinyLimits())
		s, err = m.Stage(stageID(x))
		require.NoError(l.t, err)
	}
	require.NoError(l.t, m.Install(s, markOf(stageID(x))))
	require.NoError(l.t, x.Close())
	l.e, l.m = e, m
}

// Goal: MACH-3, the versions that writes give to a key always grow, and the versions that clients
// know stay valid, whatever happens to the key and its cluster. Method: random writes, deletes,
// restarts, snapshots and restores.
func TestVersionsNeverGoBack(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		l := &life{t: t, newest: map[string]uint64{}, present: map[string]modelValue{}}
		l.bootstrap()
		for i := range rapid.IntRange(1, 60).Draw(t, "steps") {
			key := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "key")
			was, there := l.present[key]
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				l.restore()
			case 1:
				l.install()
			case 2:
				l.m = open(t, l.e, tinyLimits())
			case 3, 4:
				l.wrote(key, l.do(apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: []byte(key)})))
				delete(l.present, key)
			default:
				c := put(0, 0, key, fmt.Sprint(i))
				if there {
					c.Ops[0].Cond, c.Ops[0].CondVersion = kvop.CondVersion, was.version
				}
				l.wrote(key, l.do(c))
				l.present[key] = modelValue{value: fmt.Sprint(i), version: l.newest[key]}
			}
			for key, want := range l.present {
				is, err := l.m.Get([]byte(key))
				require.NoError(t, err)
				require.Equal(t, want, modelValue{value: string(is.Value), version: is.Version})
			}
		}
		requireIntact(t, l.e)
	})
}

// Goal: existing keys prevent a restore, wherever in a batch they were written (MACH-8). Method:
// the same log in one Apply and entry by entry.
func TestARestoreSeesTheKeysOfItsBatch(t *testing.T) {
	del := apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: []byte("a")})
	commands := []machine.Command{raise(feature.LevelRestore, 9), put(0, 0, "a", "1"), begin(1, 9), del, put(0, 0, "b", "1"), begin(1, 9)}
	del.Ops = []kvop.Op{{Kind: kvop.Delete, Key: []byte("b")}}
	commands = append(commands, del, begin(1, 9))
	var entries []raft.Entry
	for i := range commands {
		entries = append(entries, raft.Entry{Index: uint64(i) + 1, Data: machine.AppendCommand(nil, &commands[i])})
	}
	for split := range entries {
		m := newRig(t, tinyLimits()).m
		out, err := m.Apply(entries[:split], nil)
		require.NoError(t, err)
		out, err = m.Apply(entries[split:], out)
		require.NoError(t, err)
		var got []machine.Status
		for _, i := range []int{2, 5, 7} {
			got = append(got, out[i].Status)
		}
		require.Equal(t, []machine.Status{machine.StatusNotEmpty, machine.StatusNotEmpty, machine.StatusOK}, got, "split at %d", split)
	}
}
