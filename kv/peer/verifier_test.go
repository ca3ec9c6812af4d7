package peer

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// wireRun is a run in the form of a Hello.
func wireRun(r datadir.Runs) *kvpb.Run {
	c := r.Current
	return &kvpb.Run{History: c.History, Number: c.Number, Id: c.ID, Durable: c.Durable}
}

// However often a node starts, and whichever of its runs a peer heard of, it is never taken for a
// copy. A disk that was restored after the peer heard of a later run always is, as long as runs are
// remembered. A disk starts, grows and is copied at random.
func TestOnlyCopiesAreRefused(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		ids := uint64(0)
		draw := func() uint64 { ids++; return ids }
		disk, durable := datadir.Runs{}, uint64(1)
		start := func() datadir.Runs {
			disk = disk.Next("a:1", durable, draw)
			return disk
		}
		hear := func(r datadir.Runs) datadir.PeerRun {
			return datadir.PeerRun{History: r.Current.History, Number: r.Current.Number, ID: r.Current.ID, Durable: durable}
		}
		known := hear(start())
		for _, n := range rapid.SliceOfN(rapid.IntRange(1, 2*datadir.KeptRuns), 1, 4).Draw(t, "starts until the peer hears") {
			var now datadir.Runs
			for range n {
				durable += uint64(n % 2)
				now = start()
			}
			is := compareRuns(&known, wireRun(now), now.Past)
			require.False(t, is.IsCopy())
			require.Equal(t, n > datadir.KeptRuns, is == datadir.Unclear)
			known = hear(now)
		}
		old, before := disk, durable
		for range rapid.IntRange(1, 5).Draw(t, "later starts") {
			durable += rapid.Uint64Range(0, 1).Draw(t, "written")
			known = hear(start())
		}
		disk, durable = old, before
		restored := start()
		require.True(t, compareRuns(&known, wireRun(restored), restored.Past).IsCopy())
	})
}

// A disk that was restored without a start in between is recognized by its log, and one with a new
// history only by that.
func TestOldLogIsProven(t *testing.T) {
	known := &datadir.PeerRun{History: 1, Number: 3, ID: 30, Durable: 100}
	now := &kvpb.Run{History: 1, Number: 4, Id: 40, Durable: 99}
	require.Equal(t, datadir.Outdated, compareRuns(known, now, []uint64{30, 20, 10}))
	now.Durable = 100
	require.Equal(t, datadir.Successor, compareRuns(known, now, []uint64{30, 20, 10}))
	now.History = 2
	require.Equal(t, datadir.Unclear, compareRuns(known, now, nil))
	now.Durable = 1
	require.Equal(t, datadir.Outdated, compareRuns(known, now, nil))
}

// process is one start of a node with its data directory.
type process struct {
	*testNode
	fs      env.FS
	durable *atomic.Uint64
}

// startProcess starts a testNode on the data in fs, as kv/server does.
func startProcess(t *testing.T, fs env.FS, store uint64, cfg Config, address string) *process {
	t.Helper()
	p := &process{fs: fs, durable: &atomic.Uint64{}}
	cfg.Address = address
	runs, moved, err := datadir.BeginRun(fs, "", address, 0, func() uint64 { return uint64(time.Now().UnixNano()) })
	require.NoError(t, err)
	known, err := datadir.ReadPeerRuns(fs, "")
	require.NoError(t, err)
	p.testNode = prepareNode(t, cfg, func(peers *Transport) {
		peers.SetStore(store)
		peers.SetRun(runs, moved, p.durable.Load)
		peers.SetPeerRuns(known)
	}, address)
	return p
}

// stopProcess ends a process as kv/server does, and returns a copy of its data.
func (p *process) stopProcess(t *testing.T) env.FS {
	require.NoError(t, datadir.WritePeerRuns(p.fs, "", p.peers.PeerRuns()))
	p.stop()
	return p.copyData(t)
}

func (p *process) copyData(t *testing.T) env.FS {
	fs := storage.Files(vfs.NewMem())
	for _, name := range []string{datadir.RunsFile, datadir.PeerRunsFile} {
		if data, err := env.ReadFile(p.fs, name); err == nil {
			require.NoError(t, env.ReplaceFile(fs, name, data))
		}
	}
	return fs
}

func (s *testNode) connectedTo(id env.NodeID) bool {
	return s.peers.Stats(id, env.ChannelControl).Connected
}

// quick are settings that do not wait long.
func quick(self env.NodeID, addresses map[env.NodeID]string) Config {
	return Config{
		Self: self, Addresses: addresses, RejectedPause: 5 * time.Millisecond,
		movedPause: time.Millisecond, acceptTimeout: time.Millisecond, reportInterval: time.Millisecond,
	}
}

// PEER-11: the copy of a node's data is refused while the node runs and after it restarted, on both
// sides with a reason. The original continues.
func TestCopyOfANodeIsRefused(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		addr := addresses(t, 3)
		all := map[env.NodeID]string{1: addr[1], 2: addr[2]}
		a := startProcess(t, storage.Files(vfs.NewMem()), 11, quick(1, all), addr[1])
		b := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, all), addr[2])
		eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
		data := b.copyData(t)
		if restarted {
			data = b.stopProcess(t)
			b = startProcess(t, b.fs, 12, quick(2, all), addr[2])
			eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
		}
		connects := a.peers.Stats(2, env.ChannelControl).Connects
		imposter := startProcess(t, data, 12, quick(2, map[env.NodeID]string{1: addr[1]}), addr[3])
		imposter.send(t, 1, "must not arrive")
		eventually(t, func() bool { return strings.Contains(imposter.log.String(), "peer refuses this node") })
		eventually(t, func() bool { return strings.Contains(a.log.String(), "refused a peer") })
		require.Contains(t, a.log.String(), "stop")
		require.Equal(t, connects, a.peers.Stats(2, env.ChannelControl).Connects)
		require.Empty(t, a.deliveries(t))
		a.send(t, 2, "for the original")
		eventually(t, func() bool { return len(b.deliveries(t)) == 1 })
	}
}

// PEER-11: the streams of a process end when a later run of its node responds at its address, as
// after a power loss. The later run is accepted only then, and no other evidence ends them.
func TestLaterRunSupersedesTheStreamsAtItsAddress(t *testing.T) {
	addr := addresses(t, 3)
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, quick(1, map[env.NodeID]string{1: addr[1], 2: addr[2]}), addr[1])
	v := a.peers.verifier
	hello := func(run uint64, past ...uint64) *kvpb.Hello {
		return &kvpb.Hello{From: 2, Store: 12, Address: addr[2], Run: &kvpb.Run{History: 7, Number: run, Id: run}, PastRuns: past}
	}
	interrupted := make(chan struct{})
	release, err := v.accept(hello(1), "", func() { close(interrupted) })
	require.NoError(t, err)
	earlier := v.processes[processID{2, 12, 1}]
	for _, dialed := range []string{"", addr[3], addr[2]} {
		_, err := v.accept(hello(2, 1), dialed, func() {})
		require.ErrorContains(t, err, "has the same id")
		require.Equal(t, dialed == addr[2], earlier.current.Err() != nil, "dialed at %q", dialed)
	}
	<-interrupted
	release()
	_, err = v.accept(hello(2, 1), addr[2], func() {})
	require.NoError(t, err)
}

// Reports of how far a log is durable take no place from messages, however many there are.
func TestReportsDoNotBlockMessages(t *testing.T) {
	addr := addresses(t, 2)
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, quick(1, addr), addr[1])
	b := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, addr), addr[2])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	for n := uint64(1); n <= 2*maxFramesWaiting; n++ {
		a.durable.Store(n)
		eventually(t, func() bool {
			runs := b.peers.PeerRuns()
			return len(runs) == 1 && runs[0].Durable == n
		})
	}
	a.send(t, 2, "after the reports")
	eventually(t, func() bool { return len(b.deliveries(t)) == 1 })
}

// PEER-11: a node with a restored old disk is refused by a peer that knows its later state, even if
// the peer restarted, whichever side dials. A damaged one, or one with a new log, is accepted.
func TestOldDiskIsRefused(t *testing.T) {
	addr := addresses(t, 2)
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, quick(1, addr), addr[1])
	b := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, addr), addr[2])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	old := b.stopProcess(t)
	b = startProcess(t, b.fs, 12, quick(2, addr), addr[2])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	b.stopProcess(t)
	a.stopProcess(t)

	a = startProcess(t, a.fs, 11, quick(1, addr), addr[1])
	b = startProcess(t, old, 12, quick(2, addr), addr[2])
	for _, s := range []*process{a, b} {
		eventually(t, func() bool { return strings.Contains(s.log.String(), "keep the copy") })
		require.False(t, s.connectedTo(1) || s.connectedTo(2))
	}
	b.stop()
	b = startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, addr), addr[2])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	require.Contains(t, a.log.String(), "cannot tell whether")
	b.stop()
	b = startProcess(t, storage.Files(vfs.NewMem()), 13, quick(2, addr), addr[2])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
}

// The durable end of a log is reported while a stream is open, and remembered.
func TestDurableFramesAreReported(t *testing.T) {
	addr := addresses(t, 2)
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, quick(1, addr), addr[1])
	b := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, addr), addr[2])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	b.durable.Store(77)
	eventually(t, func() bool {
		return slices.ContainsFunc(a.peers.PeerRuns(), func(r datadir.PeerRun) bool { return r.Node == 2 && r.Durable == 77 })
	})
	require.Empty(t, a.deliveries(t))
}

// A peer at a new address must wait until it is clear that it left the old one, unless this node
// moved too.
func TestMovedPeerIsAcceptedLater(t *testing.T) {
	addr := addresses(t, 4)
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, Config{Self: 1, Addresses: map[env.NodeID]string{2: addr[2]}, movedPause: 100 * time.Millisecond}, addr[1])
	b := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, map[env.NodeID]string{1: addr[1]}), addr[3])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	a.stopProcess(t)
	patient := Config{Self: 1, Addresses: map[env.NodeID]string{2: addr[2]}, movedPause: time.Hour, acceptTimeout: time.Hour}
	a = startProcess(t, a.fs, 11, patient, addr[4])
	b.peers.SetPeers(map[env.NodeID]string{1: addr[4]})
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
}

// PEER-11: a peer that dials this node from a new address must wait as well, even if the operator
// gave no hint for it. Method: the node cannot dial the peer, whose old address is dead.
func TestMovedPeerWithoutAHintMustWait(t *testing.T) {
	addr := addresses(t, 3)
	cfg := quick(1, map[env.NodeID]string{2: addr[2]})
	cfg.movedPause = time.Hour
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, cfg, addr[1])
	moved := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, map[env.NodeID]string{1: addr[1]}), addr[3])
	eventually(t, func() bool { return strings.Contains(moved.log.String(), "is expected at") || moved.connectedTo(1) })
	require.False(t, moved.connectedTo(1))
	require.False(t, a.connectedTo(2))
}

// Calls go to a peer's address in an earlier run, unless the membership has a newer one.
func TestAddressOfAPeerThatHasNotConnected(t *testing.T) {
	addr := addresses(t, 4)
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, quick(1, map[env.NodeID]string{2: addr[2]}), addr[1])
	require.Empty(t, a.peers.AddressOf(2))
	a.peers.SetPeerRuns([]datadir.PeerRun{{Node: 2, Address: addr[3]}})
	require.Equal(t, addr[3], a.peers.AddressOf(2))
	a.peers.SetPeers(map[env.NodeID]string{2: addr[4]})
	require.Empty(t, a.peers.AddressOf(2))
}

// Nodes that all have new addresses find each other through seeds.
func TestSeedsAreFound(t *testing.T) {
	addr := addresses(t, 4)
	config := func(self, other env.NodeID) Config {
		cfg := quick(self, map[env.NodeID]string{other: addr[other]})
		cfg.Seeds = []string{addr[3], addr[4], "127.0.0.1:1"}
		return cfg
	}
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, config(1, 2), addr[3])
	b := startProcess(t, storage.Files(vfs.NewMem()), 12, config(2, 1), addr[4])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	require.NotContains(t, a.log.String(), "refused a peer")
}

// A node that finds no peer logs what to do. A node remembers where its peers were, whatever the
// records say.
func TestIsolatedNodeLogsAdvice(t *testing.T) {
	testsize.Require(t, testsize.Full)
	addr := addresses(t, 4)
	cfg := quick(1, map[env.NodeID]string{2: addr[2]})
	cfg.isolatedWarningAfter = time.Millisecond
	a := startProcess(t, storage.Files(vfs.NewMem()), 11, cfg, addr[1])
	eventually(t, func() bool { return strings.Contains(a.log.String(), "give the new ones with --join or --peers") })
	b := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, map[env.NodeID]string{1: addr[1]}), addr[3])
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	a.stopProcess(t)
	b.peers.SetPeers(nil)
	a = startProcess(t, a.fs, 11, quick(1, map[env.NodeID]string{2: addr[2]}), addr[1])
	eventually(t, func() bool { return a.connectedTo(2) })
}

// Nodes started for clusters of different kinds refuse each other. Initial members with different
// settings cause a warning.
func TestBootstrapSettingsAreCompared(t *testing.T) {
	addr := addresses(t, 3)
	start := func(id env.NodeID, partitions, replicas uint32) *testNode {
		cfg := quick(id, addr)
		cfg.Bootstrap = &kvpb.Founding{Partitions: partitions, Replicas: replicas}
		return prepareNode(t, cfg, func(p *Transport) { p.SetInitialMembers([]env.NodeID{1, 2, 3}) }, addr[id])
	}
	a, b, c := start(1, 16, 3), start(2, 32, 3), start(3, 0, 3)
	eventually(t, func() bool { return a.connectedTo(2) && b.connectedTo(1) })
	for _, s := range []*testNode{a, b} {
		eventually(t, func() bool { return strings.Contains(s.log.String(), "different --partitions or --replicas") })
	}
	eventually(t, func() bool { return strings.Contains(c.log.String(), "node 3 was started with --partitions 0") })
	require.False(t, c.connectedTo(1) || c.connectedTo(2))
}

// A node that moved looks for its peers where the operator says, not at the addresses in its data,
// which may be a copy. Both addresses are served, by indistinguishable processes.
func TestMovedNodeTrustsTheOperator(t *testing.T) {
	addr := addresses(t, 4)
	data := storage.Files(vfs.NewMem())
	startProcess(t, data, 11, quick(1, nil), addr[1]).stopProcess(t)
	recorded := startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, nil), addr[2])
	startProcess(t, storage.Files(vfs.NewMem()), 12, quick(2, nil), addr[3])
	cfg := quick(1, map[env.NodeID]string{2: addr[2]})
	cfg.Hints, cfg.movedPause = map[env.NodeID]string{2: addr[3]}, time.Hour
	a := startProcess(t, data, 11, cfg, addr[4])
	eventually(t, func() bool { return a.connectedTo(2) })
	require.Zero(t, recorded.openStreams())
}
