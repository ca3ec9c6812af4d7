//go:build unix

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
)

// linkOutside gives a node links of all kinds to a file outside its directory, and returns a
// function that checks that the file is intact (CLUSTER-5).
func linkOutside(t *testing.T, dir string) func() {
	outside := filepath.Join(t.TempDir(), "precious")
	require.NoError(t, os.WriteFile(outside, []byte("precious"), 0o600))
	require.NoError(t, os.Symlink(outside, dir+"/link"))
	require.NoError(t, os.Symlink(filepath.Dir(outside), dir+"/directory"))
	require.NoError(t, os.Link(outside, dir+"/hard"))
	return func() { require.Equal(t, "precious", string(must(os.ReadFile(outside)))) }
}

func TestWipeRestoresTheInitialState(t *testing.T) {
	eachNetwork(t, func(t *testing.T, network Network) {
		cfg := config(t.TempDir(), network, 1)
		if CheckPower() == nil {
			cfg.Disk = &disk.Options{}
		}
		r := launch(t, cfg)
		defer linkOutside(t, r.Layout()[0].Dir)()
		r.do(1, "write old")
		r.do(1, "sh echo changed | tee born conf/server.conf; chmod 500 conf")
		_, err := r.Wipe(t.Context(), 1)
		require.ErrorIs(t, err, errRunning)
		require.NoError(t, r.Kill(t.Context(), 1))
		require.Equal(t, 3, must(r.Wipe(t.Context(), 1))) // born, data and hard
		if cfg.Disk != nil {
			require.Zero(t, must(r.LosePower(t.Context(), 1))[0].LostBytes)
		}
		r.start(1)
		require.Equal(t, "born\nconf\ninitial\ngiven", r.do(1, "sh ls; cat born conf/server.conf"))

		// A member that has lost its data is right to refuse to run.
		_, _ = r.try(1, "exit")
		await(t, func() bool { return len(r.Exits()) == 1 })
		require.Equal(t, process.Damaged, r.Exits()[0].Excuse)

		// Once it has served, the wipe is no excuse. An operation from before its start does not count.
		began := time.Now()
		r.start(1)
		r.Served(1, began)
		require.Empty(t, r.Serving())
		r.Served(1, time.Now())
		require.Equal(t, []uint64{1}, r.Serving())
		_, _ = r.try(1, "exit")
		await(t, func() bool { return len(r.Exits()) == 2 })
		require.Empty(t, r.Exits()[1].Excuse)
	})
}

func TestCorruptDamagesOnlyTheUsedPartOfData(t *testing.T) {
	r := create(t, config(t.TempDir(), Proxy, 1))
	require.NoError(t, r.Init(t.Context()))
	dir := r.Layout()[0].Dir
	defer linkOutside(t, dir)()
	require.NoError(t, os.WriteFile(dir+"/born", make([]byte, 100), 0o600))
	require.Empty(t, must(r.Corrupt(t.Context(), 1, 0, "")))

	data := "records" + strings.Repeat("\x00", 100<<10)
	corrupt := func(seed uint64) string {
		require.NoError(t, os.RemoveAll(dir+"/data"))
		require.NoError(t, os.WriteFile(dir+"/data", []byte(data), 0o400))
		return must(r.Corrupt(t.Context(), 1, seed, ""))
	}
	verbs := map[string]bool{}
	for seed := range uint64(20) {
		damage := corrupt(seed)
		require.Equal(t, damage, corrupt(seed))
		require.False(t, strings.HasPrefix(r.read(1, "data"), "records"), damage)
		require.EqualValues(t, 0o400, must(os.Stat(dir+"/data")).Mode())
		verbs[strings.Fields(damage)[0]] = true
	}
	require.Equal(t, map[string]bool{"flipped": true, "truncated": true}, verbs)
	require.Equal(t, "given", r.read(1, "conf/server.conf"))
}

func TestDamageOutlastsPowerLossAndMarksExits(t *testing.T) {
	skipWithout(t, CheckPower())
	cfg := config(t.TempDir(), Proxy, 1)
	cfg.Disk = &disk.Options{}
	r := launch(t, cfg)
	r.do(1, "sh rm born")
	r.do(1, "sync x")
	r.do(1, "write "+strings.Repeat("x", 1000))
	_, err := r.Corrupt(t.Context(), 1, 1, "")
	require.ErrorIs(t, err, errRunning)
	require.NoError(t, r.Kill(t.Context(), 1))
	require.Contains(t, must(r.Corrupt(t.Context(), 1, 1, "")), "data")
	damaged := r.read(1, "data")
	require.NotEmpty(t, damaged)
	must(r.LosePower(t.Context(), 1))
	require.Equal(t, damaged, r.read(1, "data"))

	r.start(1)
	_, _ = r.try(1, "exit")
	await(t, func() bool { return len(r.Exits()) == 1 })
	require.Equal(t, process.Damaged, r.Exits()[0].Excuse)
}

func TestACopyKeepsTheStateOfEachCrash(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "node1")
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "sub"), 0o700))
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	write("sub/same", "same")
	write("sparse", "x")
	require.NoError(t, os.Truncate(filepath.Join(dir, "sparse"), 2*maxCopyBytes))
	var c copies
	var paths []string
	for i := range maxCopies + 1 {
		write("log", strings.Repeat("x", i))
		paths = append(paths, must(c.add(dir)))
	}
	write("sub/same", "changed")
	require.NoDirExists(t, paths[0], "the oldest copy makes room")
	for i, path := range paths[1:] {
		require.Len(t, must(os.ReadFile(filepath.Join(path, "log"))), i+1)
		require.Equal(t, "same", string(must(os.ReadFile(filepath.Join(path, "sub/same")))))
		require.EqualValues(t, 2*maxCopyBytes, must(os.Stat(filepath.Join(path, "sparse"))).Size())
	}
}

func TestPortsComeFromTheirRange(t *testing.T) {
	for _, text := range []string{"", "5000", "80-90", "6000-5000", "5000-65536", "a-b"} {
		_, err := ParsePortRange(text)
		require.ErrorContains(t, err, "such as 20000-31999")
	}
	cfg := config(t.TempDir(), Proxy, 1)
	cfg.PortRange = must(ParsePortRange("19000 - 19999"))
	for _, address := range create(t, cfg).Layout()[0].Ports {
		require.Regexp(t, `:19\d\d\d$`, address.Public)
		require.Regexp(t, `:19\d\d\d$`, address.Listen)
	}
}
