package datadir

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

const dir = "/data"

// open opens the data directory of node 1 on a simulated disk, with a log and an engine.
func open(t require.TestingT, disk *netsim.Disk) *Dir {
	d := mustOpen(t, Options{FS: disk, Path: dir, Identity: nodeOne, Create: true})
	populate(t, d)
	return d
}

func newDisk() *netsim.Disk {
	disk := netsim.NewDisk(1, netsim.DiskConfig{})
	disk.MkdirDurable(dir)
	return disk
}

func read(t require.TestingT, files env.FS, path string) string {
	data, err := env.ReadFile(files, path)
	require.NoError(t, err)
	return string(data)
}

func write(t require.TestingT, files env.FS, name string, data []byte) {
	require.NoError(t, env.ReplaceFile(files, files.PathJoin(dir, name), data))
}

// DDIR-1, DDIR-5: each time the data goes to a directory of its own, with the reason; the newest
// three stay.
func TestSetAsideKeepsTheNewest(t *testing.T) {
	disk := newDisk()
	for i := 1; i <= 5; i++ {
		d := open(t, disk)
		write(t, disk, "wal/file", fmt.Append(nil, "life ", i))
		require.NoError(t, d.SetAside(fmt.Sprint("reason ", i)))
		m, found, err := ReadMark(disk, dir)
		require.NoError(t, err)
		require.True(t, found)
		require.Equal(t, Mark{Number: uint64(i), Reason: fmt.Sprint("reason ", i)}, m)
		disk.PowerLoss()
	}
	numbers, err := Damaged(disk, dir)
	require.NoError(t, err)
	require.Equal(t, []uint64{3, 4, 5}, numbers)
	for _, n := range numbers {
		at := DamagedPath(disk, dir, n)
		reason, err := DamagedReason(disk, at)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint("reason ", n), reason)
		require.Equal(t, fmt.Sprint("life ", n), read(t, disk, at+"/wal/file"))
		require.Equal(t, "x", read(t, disk, at+"/engine/file"))
	}
}

// DDIR-1: what is missing already does not keep the rest from being set aside.
func TestSetAsideOfWhatIsLeft(t *testing.T) {
	for _, gone := range []string{WALDir, EngineDir} {
		disk := newDisk()
		d := open(t, disk)
		require.NoError(t, disk.RemoveAll(dir+"/"+gone))
		require.NoError(t, d.SetAside("half is gone"))
		names, err := disk.List(dir + "/damaged-1")
		require.NoError(t, err)
		require.Len(t, names, 2)
		require.NotContains(t, names, gone)
	}
}

// An error of the file system is reported, and the next call completes the move.
func TestSetAsideReportsErrors(t *testing.T) {
	disk := newDisk()
	d := open(t, disk)
	fault := disk.Inject(netsim.Fault{Ops: netsim.OpRename, Match: "engine", Err: netsim.ErrCrashed})
	err := d.SetAside("why")
	require.ErrorIs(t, err, netsim.ErrCrashed)
	require.ErrorContains(t, err, "set the damaged data aside in")
	disk.Eject(fault)
	m, _, err := ReadMark(disk, dir)
	require.NoError(t, err)
	require.True(t, m.Moving)
	require.NoError(t, d.SetAside("another reason"))
	require.Equal(t, "why\n", read(t, disk, dir+"/damaged-1/"+reasonFile))
}

// DDIR-4: whatever is in REJOIN, it counts as a mark: a damaged one as one whose move is not
// complete, one of a newer version is an error. Method: each single byte changed, and cut off
// anywhere.
func TestDamagedMarkIsAMark(t *testing.T) {
	disk := newDisk()
	d := open(t, disk)
	require.NoError(t, d.SetAside("disk lost: \"sda\"\n"))
	m, _, err := ReadMark(disk, dir)
	require.NoError(t, err)
	require.Equal(t, "disk lost: \"sda\"\n", m.Reason)
	whole := read(t, disk, dir+"/"+MarkFile)
	check := func(text string) {
		write(t, disk, MarkFile, []byte(text))
		m, found, err := ReadMark(disk, dir)
		require.NoError(t, err, "%q", text)
		require.True(t, found)
		require.True(t, m.Moving)
		require.Equal(t, uint64(2), m.Number)
	}
	for i := range len(whole) {
		check(whole[:i])
		check(whole[:i] + string(rune(whole[i]^1)) + whole[i+1:])
	}
	check(string(seal(MarkFile, []string{"nothing"})))
	populate(t, d)
	require.NoError(t, d.Close())
	d = mustOpen(t, Options{FS: disk, Path: dir, Identity: nodeOne})
	require.Equal(t, "x", read(t, disk, dir+"/damaged-2/wal/file"))
	write(t, disk, MarkFile, newer(MarkFile))
	_, _, err = ReadMark(disk, dir)
	require.ErrorIs(t, err, ErrNewerFormat)
	require.ErrorIs(t, d.SetAside("why"), ErrNewerFormat)
}

// newer is a file of a version that is not known yet.
func newer(name string) []byte {
	body := fmt.Sprintf("holdfast %s %d\nwhatever\n", name, formatVersion+1)
	return fmt.Appendf([]byte(body), "crc32c %08x\n", checksum([]byte(body)))
}

// DDIR-6: what WritePeers stored is read again, also after a power loss; what cannot be an entry is
// left out, and the same content is not written twice.
func TestPeersAreKept(t *testing.T) {
	disk := newDisk()
	got, err := ReadPeers(disk, dir)
	require.NoError(t, err)
	require.Nil(t, got)
	peers := map[env.NodeID]string{1: "a:1", 20: "[::1]:2", 3: "", 4: "x\ny:1", 0: "z:1", 1 << 32: "z:1"}
	require.NoError(t, WritePeers(disk, dir, peers))
	disk.PowerLoss()
	got, err = ReadPeers(disk, dir)
	require.NoError(t, err)
	require.Equal(t, map[env.NodeID]string{1: "a:1", 20: "[::1]:2"}, got)
	require.Regexp(t, "^holdfast PEERS 1\n1=a:1\n20=\\[::1\\]:2\ncrc32c [0-9a-f]{8}\n$", read(t, disk, dir+"/"+peersFile))
	ops := disk.Ops()
	require.NoError(t, WritePeers(disk, dir, peers))
	require.Equal(t, ops, disk.Ops())
	require.NoError(t, WritePeers(disk, dir, nil))
	got, err = ReadPeers(disk, dir)
	require.NoError(t, err)
	require.Empty(t, got)
}

// DDIR-6: a PEERS that is not what was written is reported, never believed. Method: each bit
// flipped, random bytes, a newer version, and lines that make no sense under a right checksum.
func TestDamagedPeersAreReported(t *testing.T) {
	disk := newDisk()
	whole := seal(peersFile, []string{"1=a:1", "2=b:2"})
	check := func(data []byte, want error) {
		write(t, disk, peersFile, data)
		got, err := ReadPeers(disk, dir)
		require.ErrorIs(t, err, want, "%q", data)
		require.Nil(t, got)
	}
	for bit := range 8 * len(whole) {
		flipped := []byte(string(whole))
		flipped[bit/8] ^= 1 << (bit % 8)
		check(flipped, ErrDamaged)
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for n := range 64 {
		noise := make([]byte, n)
		for i := range noise {
			noise[i] = byte(rnd.Uint32())
		}
		check(noise, ErrDamaged)
	}
	for _, line := range []string{"x=a:1", "1", "0=a:1", "1=", "4294967296=a:1"} {
		check(seal(peersFile, []string{line}), ErrDamaged)
	}
	check(newer(peersFile), ErrNewerFormat)
}
