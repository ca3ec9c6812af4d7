package datadir

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// idle is a host on which nothing happens.
type idle struct{}

func (idle) Now() env.Instant                     { return 0 }
func (idle) WallNow() int64                       { return 0 }
func (idle) Arm(env.Instant)                      {}
func (idle) Send(env.NodeID, env.Channel, []byte) {}
func (idle) Submit(env.Lane, env.Job)             {}

// starting is how a test starts node 1 of three, the initial members of a cluster.
type starting struct {
	Options
	StartOptions
}

func options(disk *netsim.Disk) starting {
	return starting{
		Options{FS: disk, Path: dir, Identity: nodeOne, Create: true},
		StartOptions{
			WhyKeep: func() string { return "" },
			Log:     wal.Options{Store: 55, SegmentBytes: 64 << 10},
			OpenEngine: func(path string) (env.Engine, error) {
				return memory.Open(disk, path, memory.Options{})
			},
			NewNode: func(d *Data) (*node.Node, error) {
				cfg := node.DefaultConfig()
				cfg.ID, cfg.Cluster, cfg.Start, cfg.Damage = 1, nodeOne.Cluster, d.Start, d.SetAside
				cfg.Members = []node.Member{{ID: 1}, {ID: 2}, {ID: 3}}
				return node.New(cfg, node.Deps{Host: idle{}, Log: d.Log, Recovery: d.Recovery, Engine: d.Engine, Seed: 1})
			},
		},
	}
}

// running is a started node and its directory.
type running struct {
	dir *Dir
	*Data
}

func (r *running) Close() error { return errors.Join(r.Data.Close(), r.dir.Close()) }

func start(o starting) (*running, error) {
	d, err := Open(o.Options)
	if err != nil {
		return nil, err
	}
	data, err := d.Start(o.StartOptions)
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return &running{d, data}, nil
}

// mustStart starts from what must be sound.
func mustStart(t *testing.T, o starting) *running {
	r, err := start(o)
	require.NoError(t, err)
	return r
}

// used returns a disk with a node's data on it, closed: applied entries in the engine, and the log
// of these.
func used(t *testing.T) *netsim.Disk {
	disk := newDisk()
	d := mustStart(t, options(disk))
	require.NotNil(t, d.Node.Replica(0))
	apply(t, d, 1)
	require.NoError(t, d.Close())
	return disk
}

// apply has the engine of replica 1 hold an entry that the log may not have, durably.
func apply(t *testing.T, d *running, index uint64) {
	m, err := machine.Open(node.TheGroup, 1, d.Engine, machine.DefaultLimits())
	require.NoError(t, err)
	_, err = m.Apply([]raft.Entry{{Index: index, Term: 1, Kind: raft.EntryNoOp}}, nil)
	require.NoError(t, err)
	require.NoError(t, m.Flush())
}

func marked(t *testing.T, disk *netsim.Disk) bool {
	_, is, err := ReadMark(disk, dir)
	require.NoError(t, err)
	return is
}

// Goal: DDIR-3, DDIR-1, damage of the log or of the engine is set aside whole, and the node starts
// without a replica, once and again. Method: break each; nothing that was there may be gone or
// different.
func TestDamageIsSetAsideAndTheNodeRejoins(t *testing.T) {
	for _, where := range []string{"wal", "engine", "engine ahead of its log", "wal without its segment"} {
		disk := used(t)
		d := mustStart(t, options(disk))
		require.NotNil(t, d.Node.Replica(0), "undamaged data is used")
		if where == "engine ahead of its log" {
			apply(t, d, 2)
		}
		require.NoError(t, d.Close())
		sub, _, _ := strings.Cut(where, " ")
		if sub == where {
			names, err := disk.List(dir + "/" + sub)
			require.NoError(t, err)
			i := slices.IndexFunc(names, func(name string) bool { return !strings.HasPrefix(name, "newest-") })
			require.NoError(t, disk.FlipBit(disk.PathJoin(dir, sub, names[i]), 70, 1))
		}
		if where == "wal without its segment" {
			require.NoError(t, disk.Remove(dir+"/wal/wal-0000000000000001.log"))
		}
		before, log := files(disk, "/data/"+sub), len(files(disk, "/data/wal"))
		require.NotEmpty(t, before)
		for range 2 {
			d = mustStart(t, options(disk))
			require.Nil(t, d.Node.Replica(0), where)
			require.Equal(t, node.StartRejoin, d.Start)
			require.NotEmpty(t, d.SetAside)
			require.True(t, d.Node.Rejoining())
			require.True(t, marked(t, disk))
			require.NoError(t, d.Close())
			require.Equal(t, before, files(disk, "/data/damaged-1/"+sub), where)
			require.Len(t, files(disk, "/data/damaged-1/wal"), log, where)
		}
	}
}

// Goal: DDIR-10, until a node has rejoined, only the log that it created after the loss is opened,
// since an old log may lack votes and acknowledgements. Method: put the log that was set aside,
// which is intact, back in its place.
func TestLogThatWasPutBackIsNotOpened(t *testing.T) {
	disk := used(t)
	names, err := disk.List(dir + "/engine")
	require.NoError(t, err)
	require.NoError(t, disk.FlipBit(disk.PathJoin(dir+"/engine", names[0]), 70, 1))
	o := options(disk)
	o.Log.Store = 56
	require.NoError(t, mustStart(t, o).Close())
	require.NoError(t, disk.Rename(dir+"/wal", dir+"/begun"))
	require.NoError(t, disk.Rename(dir+"/damaged-1/wal", dir+"/wal"))
	o.Log.Store = 57
	d := mustStart(t, o)
	require.Nil(t, d.Node.Replica(0))
	require.True(t, d.Node.Rejoining())
	require.Contains(t, d.SetAside, "not the log that was begun")
	require.NoError(t, d.Close())
	require.NotEmpty(t, files(disk, "/data/damaged-2/wal"))
}

// Goal: DDIR-9, a log that must be there, and is not, is rejected before another takes its place,
// which would pass for the old one at the next start; a node that rejoins may begin one. Method:
// start twice without one, then with Rejoin.
func TestMissingLogIsNotCreatedAgain(t *testing.T) {
	disk := used(t)
	require.NoError(t, disk.RemoveAll(dir+"/wal"))
	o := options(disk)
	for range 2 {
		_, err := start(o)
		require.ErrorIs(t, err, ErrDataMissing)
		require.Empty(t, files(disk, "/data/wal"))
		require.False(t, marked(t, disk), "the file system may not be mounted")
	}
	o.Rejoin = true
	require.True(t, mustStart(t, o).Node.Rejoining())
}

// files returns the contents of the files in a directory by name. There are none if it is missing.
func files(disk *netsim.Disk, dir string) map[string]string {
	found := map[string]string{}
	names, _ := disk.List(dir)
	for _, name := range names {
		b, _ := disk.VisibleBytes(disk.PathJoin(dir, name))
		found[name] = string(b)
	}
	return found
}

// Goal: DDIR-9, mutant DISK-15: without a log, a node starts as configured, but with the mark it
// never bootstraps. Method: all kinds of starts.
func TestNodeWithoutALogStartsAsConfigured(t *testing.T) {
	for want, tell := range map[node.Start]func(o *starting){
		node.StartBootstrap: func(*starting) {},
		node.StartAsIs:      func(o *starting) { o.Identity.InitialMembers = nil },
		node.StartRejoin:    func(o *starting) { o.Rejoin = true },
	} {
		disk := newDisk()
		o := options(disk)
		tell(&o)
		for range 2 { // what it was at first counts
			d := mustStart(t, o)
			require.Equal(t, want, d.Start)
			require.Equal(t, want == node.StartBootstrap, d.Node.Replica(0) != nil)
			require.Equal(t, want == node.StartRejoin, d.SetAside != "")
			require.NoError(t, d.Close())
			o = options(disk)
		}
	}
}

// Goal: DDIR-3, the mark is removed only when the new replica is a member of a committed
// configuration. Method: a log in which it is not, then a log in which it is.
func TestMarkIsRemovedWhenTheNewReplicaIsCommitted(t *testing.T) {
	disk := newDisk()
	o := options(disk)
	o.Rejoin = true
	d := mustStart(t, o)
	id := raft.MakeReplicaID(1, 1)
	config, err := confchange.Initial([]uint64{2, 3}).Apply([]confchange.Change{
		{Kind: confchange.AddLearner, Member: confchange.Member{ID: uint64(id), Learner: true, Store: 55}},
	})
	require.NoError(t, err)
	commit := func(p raft.Persist) {
		b := wal.NewBatch()
		b.Add(node.TheGroup, id, &p)
		require.NoError(t, d.Log.Commit(b))
		require.NoError(t, d.Close())
		d = mustStart(t, options(disk))
	}
	commit(raft.Persist{})
	require.True(t, marked(t, disk))
	require.True(t, d.Node.Rejoining())
	entry := raft.Entry{Index: 1, Term: 1, Kind: raft.EntryConfig, Data: config.Append(nil)}
	commit(raft.Persist{State: raft.HardState{Term: 1}, Entries: []raft.Entry{entry}})
	require.True(t, marked(t, disk), "it may be taken back")
	commit(raft.Persist{State: raft.HardState{Term: 1, Commit: 1}})
	require.False(t, marked(t, disk))
	require.Empty(t, d.SetAside)
	require.NoError(t, d.Close())
	d = mustStart(t, options(disk))
	require.Equal(t, node.StartAsIs, d.Start)
	require.Equal(t, id, d.Node.Replica(0).ID())
}

// Goal: DDIR-11, only damage that the others can repair changes anything. Method: read errors,
// another node's data, a check that fails, and a node that does not start.
func TestOtherErrorsChangeNothing(t *testing.T) {
	for name, spoil := range map[string]func(o *starting, disk *netsim.Disk){
		"input": func(_ *starting, disk *netsim.Disk) {
			disk.Inject(netsim.Fault{Ops: netsim.OpRead, Match: "wal", Count: 1, Err: syscall.ENOMEM})
		},
		"damage that must be kept": func(o *starting, disk *netsim.Disk) {
			disk.Inject(netsim.Fault{Ops: netsim.OpRead, Match: "wal", Count: 1})
			o.WhyKeep = func() string { return "node 2 is down" }
		},
		"another": func(o *starting, _ *netsim.Disk) { o.Identity.Node = 2 },
		"node": func(o *starting, _ *netsim.Disk) {
			o.NewNode = func(*Data) (*node.Node, error) { return nil, errors.New("no") }
		},
		"engine": func(o *starting, _ *netsim.Disk) {
			o.OpenEngine = func(string) (env.Engine, error) { return nil, errors.New("no") }
		},
	} {
		disk := used(t)
		o := options(disk)
		spoil(&o, disk)
		_, err := start(o)
		require.Error(t, err, name)
		require.False(t, marked(t, disk), name)
		require.NotNil(t, mustStart(t, options(disk)).Node.Replica(0), name)
	}
}

// Goal: data that is damaged again as soon as it was set aside is an error, not a loop. Method: a
// node that always finds damage.
func TestDamageIsSetAsideOnceInAStart(t *testing.T) {
	disk := used(t)
	o := options(disk)
	starts := 0
	o.NewNode = func(*Data) (*node.Node, error) {
		starts++
		return nil, fmt.Errorf("start %d: %w", starts, machine.ErrDamaged)
	}
	_, err := start(o)
	require.ErrorIs(t, err, machine.ErrDamaged)
	require.Equal(t, attempts, starts)
}

// Goal: data that a running node has given up is set aside at the next start, and no other failure
// has that effect. Method: report both.
func TestDamageFoundWhileRunningIsRemembered(t *testing.T) {
	disk := used(t)
	d := mustStart(t, options(disk))
	require.NoError(t, d.dir.Failed(nil))
	require.NoError(t, d.dir.Failed(errors.New("the disk is full")))
	damage := fmt.Errorf("reading: %w", machine.ErrDamaged)
	require.NoError(t, d.dir.Failed(damage))
	require.False(t, marked(t, disk))
	d.Node.NoteDamage(damage)
	d.Node.Discard()
	require.NoError(t, d.dir.Failed(d.Node.Failed()))
	require.NoError(t, d.Close())
	d = mustStart(t, options(disk))
	require.Nil(t, d.Node.Replica(0))
	require.Contains(t, d.SetAside, "reading")
}

// Goal: DDIR-11, a disk that is full at a start is an error that says so, whichever write it meets,
// and costs no data. Method: let the disk take a few operations, and then none; each time start
// again when there is room.
func TestStartOnAFullDisk(t *testing.T) {
	disk, full := used(t), 0
	for room := 0; ; room++ {
		fault := disk.Inject(netsim.Fault{Ops: netsim.OpCreate | netsim.OpWrite | netsim.OpMkdir, Skip: room, Err: syscall.ENOSPC})
		d, err := start(options(disk))
		disk.Eject(fault)
		if err == nil {
			require.NoError(t, d.Close())
			break
		}
		full++
		require.ErrorIs(t, err, syscall.ENOSPC)
		require.False(t, marked(t, disk))
		d = mustStart(t, options(disk))
		require.NotNil(t, d.Node.Replica(0))
		require.NoError(t, d.Close())
	}
	require.Positive(t, full)
}
