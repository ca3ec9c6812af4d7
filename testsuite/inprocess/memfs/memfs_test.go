package memfs

import (
	"io/fs"
	"math/bits"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/crash"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

const missing = "(missing)"

func mount(d *Disk) env.FS { return storage.Files(d.Mount()) }

// create writes a file, and returns it open.
func create(t *testing.T, files env.FS, name, content string, sync bool) env.File {
	f, err := files.Create(name)
	require.NoError(t, err)
	_, err = f.Write([]byte(content))
	require.NoError(t, err)
	if sync {
		require.NoError(t, f.Sync())
	}
	return f
}

func content(t *testing.T, d *Disk, name string) string {
	data, err := env.ReadFile(mount(d), name)
	if err != nil {
		require.ErrorIs(t, err, fs.ErrNotExist)
		return missing
	}
	return string(data)
}

// outcomes returns the different results of a scenario on disks with many seeds.
func outcomes(scenario func(d *Disk, files env.FS) string) (all []string) {
	for seed := range uint64(200) {
		d := NewDisk(seed)
		all = append(all, scenario(d, mount(d)))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// MFS-1
func TestAPowerLossKeepsWhatWasSynced(t *testing.T) {
	require.ElementsMatch(t, []string{"kept " + missing, "kept unnamed"}, outcomes(func(d *Disk, files env.FS) string {
		require.NoError(t, env.MakeDir(files, "a/b", 0o755))
		create(t, files, "a/b/named", "kept", true)
		require.NoError(t, files.SyncDir("a/b"))
		create(t, files, "a/b/other", "unnamed", true)
		require.NoError(t, files.SyncDir("a"))
		d.PowerLoss()
		return content(t, d, "a/b/named") + " " + content(t, d, "a/b/other")
	}))
}

// MFS-2
func TestAPowerLossKeepsAnySubsetOfUnsyncedSectors(t *testing.T) {
	require.ElementsMatch(t, []string{"oo", "on", "no", "nn"}, outcomes(func(d *Disk, files env.FS) string {
		f := create(t, files, "f", strings.Repeat("o", 2*crash.SectorSize), true)
		require.NoError(t, files.SyncDir("/"))
		_, err := f.WriteAt([]byte(strings.Repeat("n", 2*crash.SectorSize)), 0)
		require.NoError(t, err)
		d.PowerLoss()
		return content(t, d, "f")[crash.SectorSize-1 : crash.SectorSize+1]
	}))
}

// MFS-2: a rename leaves exactly one name, and may overtake the sync of the file's content.
func TestRenamesAreAtomic(t *testing.T) {
	require.ElementsMatch(t, []string{"old " + missing, "old ", "old new", " " + missing, "new " + missing}, outcomes(func(d *Disk, files env.FS) string {
		create(t, files, "f", "old", true)
		require.NoError(t, files.SyncDir("/"))
		create(t, files, "temp", "new", false)
		require.NoError(t, files.Rename("temp", "f"))
		d.PowerLoss()
		return content(t, d, "f") + " " + content(t, d, "temp")
	}))
}

// MFS-3
func TestAKillKeepsThePageCacheButDoesNotSyncIt(t *testing.T) {
	require.ElementsMatch(t, []string{missing, "", "cached"}, outcomes(func(d *Disk, files env.FS) string {
		create(t, files, "f", "cached", false)
		d.Crash()
		require.Equal(t, "cached", content(t, d, "f"))
		d.PowerLoss()
		return content(t, d, "f")
	}))
}

// MFS-4: this holds even for the operation during which the process crashes.
func TestACrashedProcessWritesToItsOwnCopy(t *testing.T) {
	d := NewDisk(1)
	files := mount(d)
	f := create(t, files, "f", "before", true)
	_, err := files.Lock("lock")
	require.NoError(t, err)
	_, err = files.Lock("lock")
	require.ErrorIs(t, err, syscall.EAGAIN)
	crashes := 0
	remove := d.AddHook(func(Op, string) error { crashes++; d.Crash(); return nil })
	_, err = f.Write([]byte(" after"))
	require.NoError(t, err)
	require.NoError(t, files.Remove("f"))
	remove()
	require.Equal(t, 1, crashes)
	require.Equal(t, "before", content(t, d, "f"))
	_, err = mount(d).Lock("lock")
	require.NoError(t, err)
}

// MFS-5
func TestAFailedSyncDropsUnsyncedData(t *testing.T) {
	require.ElementsMatch(t, []string{"", "data"}, outcomes(func(d *Disk, files env.FS) string {
		f := create(t, files, "f", "data", false)
		remove := d.AddHook(func(Op, string) error { return syscall.EIO })
		require.ErrorIs(t, f.Sync(), syscall.EIO)
		remove()
		require.NoError(t, f.Sync())
		return content(t, d, "f")
	}))
}

func TestAFlippedBitSparesTheNewestSync(t *testing.T) {
	require.Len(t, outcomes(func(d *Disk, files env.FS) string {
		require.NoError(t, env.MakeDir(files, "log", 0o755))
		f := create(t, files, "log/1", "a", true)
		require.NoError(t, files.SyncDir("log"))
		_, err := f.Write([]byte("newest"))
		require.NoError(t, err)
		require.NoError(t, f.Sync())
		require.Equal(t, "log/1", d.FlipBit("log", func(string) bool { return true }, true))
		d.PowerLoss()
		got := content(t, d, "log/1")
		require.Equal(t, "newest", got[1:])
		require.Equal(t, 1, bits.OnesCount8(got[0]^'a'))
		return got
	}), 8)
}
