package server

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// status is the status of a running node.
func (c *cluster) status(id env.NodeID) *kvpb.NodeStatus {
	c.t.Helper()
	st, err := c.servers[id].Status(c.t.Context())
	require.NoError(c.t, err)
	return st
}

// group is the only group of a running node, an empty one if it has no replica.
func (c *cluster) group(id env.NodeID) *kvpb.GroupStatus {
	c.t.Helper()
	if st := c.status(id); len(st.Groups) > 0 {
		return st.Groups[0]
	}
	return &kvpb.GroupStatus{}
}

// await waits for a visible state of running nodes.
func (c *cluster) await(what string, is func() bool) {
	c.t.Helper()
	eventually(c.t, is, what)
}

// member is a node's entry in the configuration known to another one, nil if it is not a member.
func (c *cluster) member(via, id env.NodeID) *kvpb.GroupMember {
	for _, m := range c.group(via).Configuration {
		if m.Node == uint64(id) {
			return m
		}
	}
	return nil
}

// isVoter reports whether a node is a voter, with an address, in a committed configuration that is
// not joint.
func (c *cluster) isVoter(via, id env.NodeID) bool {
	g, m := c.group(via), c.member(via, id)
	return m != nil && m.Role == kvpb.MemberRole_VOTER && m.Address != "" && !g.Joint && g.ConfigIndex <= g.Commit
}

// filled is a cluster of three with some data and a compacted log, so that a node without a log
// needs a snapshot. It also returns a follower that has all the data.
func filled(t *testing.T) (c *cluster, follower env.NodeID) {
	c = startCluster(t, 3, func(cfg *Config) { cfg.CompactBytes = 64 << 10 })
	for i := range 40 {
		c.put(1, fmt.Sprint("key", i), strings.Repeat(fmt.Sprint(i%10), 8<<10))
	}
	leader := c.leader()
	c.await("the log is compacted", func() bool { return c.group(leader).SnapIndex > 0 })
	c.catchUp(leader%3 + 1)
	return c, leader%3 + 1
}

// catchUp writes a key until a node has applied it from its log. A node that is behind may get a
// snapshot instead, which looks the same with any older log: as after a crash (REP-13).
func (c *cluster) catchUp(id env.NodeID) {
	c.t.Helper()
	for range 2 { // the second write follows a snapshot that has the first
		index := c.put(id%3+1, "latest", "v")
		c.await("it has everything", func() bool { return c.group(id).Applied >= index })
	}
}

// requireRejoined waits until a node is a voter again with a new replica id and all the data, and
// checks that the next start is a normal one.
func (c *cluster) requireRejoined(id env.NodeID, reason string) {
	c.t.Helper()
	cfg := c.config(id, false)
	mark, found, err := datadir.ReadMark(osio.RealFS(), cfg.Dir)
	require.NoError(c.t, err)
	require.True(c.t, found)
	require.Regexp(c.t, reason, mark.Reason)
	other := id%3 + 1
	c.put(other, "meanwhile", "v")
	c.await("it is a voter again", func() bool {
		m := c.member(other, id)
		return c.isVoter(other, id) && m.Generation > 0 && m.Store == c.status(id).Store
	})
	c.await("it has everything", func() bool {
		g, o := c.group(id), c.group(other)
		return g.Applied == o.Applied && g.Hash == o.Hash
	})
	g := c.group(id)
	require.Equal(c.t, uint64(id)|uint64(g.Generation)<<32, g.Replica, "a new id")
	require.Positive(c.t, g.SnapIndex, "it caught up by a snapshot")
	require.Equal(c.t, kvpb.Health_SOUND, c.status(id).Health)

	c.stop(id)
	c.start(id, false)
	_, found, err = datadir.ReadMark(osio.RealFS(), cfg.Dir)
	require.NoError(c.t, err)
	require.False(c.t, found, "REJOIN is gone after the next start")
	require.Equal(c.t, g.Replica, c.group(id).Replica)
	// Its vote counts: with only this one the other node continues.
	third := other%3 + 1
	c.kill(third)
	c.put(other, "with", "its vote")
	require.Equal(c.t, "v", string(c.get(id, "meanwhile").Value))
}

// damage changes one byte in the middle of the used part of a file.
func damage(t testing.TB, path string) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	used := len(bytes.TrimRight(data, "\x00"))
	require.Positive(t, used)
	data[used/2] ^= 0x10
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// one returns one of the files in a node's directory that match a pattern.
func one(t testing.TB, dir, pattern string) string {
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	require.NoError(t, err)
	require.NotEmpty(t, names)
	return names[0]
}

// SRV-7: a node with a damaged log starts, sets its data aside, and returns automatically as a
// voter: with a snapshot and a new replica id.
func TestDamagedLogHealsByItself(t *testing.T) { inVirtualTime(t, testDamagedLogHealsByItself) }

func testDamagedLogHealsByItself(t *testing.T) {
	c, victim := filled(t)
	c.stop(victim)
	dir := c.config(victim, false).Dir
	path := one(t, dir, "wal/wal-*.log")
	damage(t, path)
	was, err := os.ReadFile(path)
	require.NoError(t, err)

	c.start(victim, false)
	aside, err := os.ReadFile(filepath.Join(dir, "damaged-1", "wal", filepath.Base(path)))
	require.NoError(t, err)
	require.Equal(t, was, aside, "DDIR-1: the damaged file is kept as it was")
	c.requireRejoined(victim, "the log is damaged")
}

// The same for the engine. The node finds the damage when it starts or while it runs. Then it
// reports it and is repaired at the next start.
func TestDamagedEngineHealsByItself(t *testing.T) { inVirtualTime(t, testDamagedEngineHealsByItself) }

func testDamagedEngineHealsByItself(t *testing.T) {
	const reason = "is damaged|checksum mismatch" // the engine reports it, or the read fails first
	c, victim := filled(t)
	c.stop(victim)
	dir := c.config(victim, false).Dir
	tables, err := filepath.Glob(filepath.Join(dir, "engine", "*.sst"))
	require.NoError(t, err)
	require.NotEmpty(t, tables)
	for _, table := range tables {
		damage(t, table)
	}
	c.start(victim, false)
	if _, err := os.Stat(filepath.Join(dir, "damaged-1")); os.IsNotExist(err) {
		// It has not read the damaged place yet.
		require.Regexp(t, reason, c.meet(victim).Error())
		c.stop(victim)
		c.start(victim, false)
	}
	require.DirExists(t, filepath.Join(dir, "damaged-1", "engine"))
	c.requireRejoined(victim, reason)
}

// A restored old copy of a log lacks what the node acknowledged. The engine shows that in the
// middle of the start, which is repeated with the same host and metrics.
func TestOldCopyOfALogIsDetected(t *testing.T) { inVirtualTime(t, testOldCopyOfALogIsDetected) }

func testOldCopyOfALogIsDetected(t *testing.T) {
	c, victim := filled(t)
	c.stop(victim)
	dir := c.config(victim, false).Dir
	old := filepath.Join(t.TempDir(), "wal")
	require.NoError(t, os.CopyFS(old, os.DirFS(filepath.Join(dir, "wal"))))
	c.start(victim, false)
	c.catchUp(victim)
	c.stop(victim)
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "wal")))
	require.NoError(t, os.Rename(old, filepath.Join(dir, "wal")))
	c.start(victim, false)
	require.DirExists(t, filepath.Join(dir, "damaged-1", "engine"))
	c.requireRejoined(victim, "it lost entries")
}

// meet reads a node's keys until it has failed, and returns the reason.
func (c *cluster) meet(id env.NodeID) error {
	for i := 0; ; i = (i + 1) % 40 {
		select {
		case err := <-c.servers[id].Failed():
			return err
		case <-c.t.Context().Done():
			return c.t.Context().Err()
		default:
		}
		_, _ = c.clients[id].Get(c.t.Context(), &kvpb.GetRequest{Key: fmt.Append(nil, "key", i), Stale: true})
	}
}

// A member that lost its disk returns with Rejoin, and not without. If the data is there, Rejoin
// changes nothing.
func TestLostDiskComesBackWithRejoin(t *testing.T) { inVirtualTime(t, testLostDiskComesBackWithRejoin) }

func testLostDiskComesBackWithRejoin(t *testing.T) {
	c, victim := filled(t)
	c.stop(victim)
	cfg := c.config(victim, false)
	require.NoError(t, os.RemoveAll(cfg.Dir))
	_, err := Start(cfg)
	require.ErrorIs(t, err, datadir.ErrEmpty)
	cfg.Rejoin = true
	c.startWith(cfg)
	c.requireRejoined(victim, "the data directory was empty")

	before := c.group(victim).Replica
	c.stop(victim)
	cfg = c.config(victim, false)
	cfg.Rejoin = true
	c.startWith(cfg)
	require.Equal(t, before, c.group(victim).Replica)
}

// A cluster of one node with a damaged log cannot be repaired. It does not start and says why,
// and the damaged data stays in place.
func TestDamagedClusterOfOneStaysUnavailable(t *testing.T) {
	inVirtualTime(t, testDamagedClusterOfOneStaysUnavailable)
}

func testDamagedClusterOfOneStaysUnavailable(t *testing.T) {
	c := startCluster(t, 1, nil)
	for i := range 20 {
		c.put(1, fmt.Sprint("key", i), "v")
	}
	c.stop(1)
	dir := c.config(1, false).Dir
	damage(t, one(t, dir, "wal/wal-*.log"))
	for range 2 {
		_, err := Start(c.config(1, false))
		require.ErrorIs(t, err, datadir.ErrKept)
		require.ErrorContains(t, err, "the log is damaged")
		require.ErrorContains(t, err, "at offset")
		require.NoDirExists(t, filepath.Join(dir, "damaged-1"))
	}
}
