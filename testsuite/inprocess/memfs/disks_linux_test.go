package memfs

import (
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/internal/crash"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/netsim"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "scenarios" {
		playScenarios(osio.RealFS(), os.Args[2])
		return
	}
	os.Exit(m.Run())
}

// A step is a verb and a name, and for some verbs a second name or one letter for each sector. Each
// scenario starts in a directory of its own, where the file f durably has two sectors "oo".
var scenarios = map[string]struct {
	steps []string
	// states are all that a power loss may leave. They list the files with their sectors, where _ is
	// a sector of zeros. The states that begin with ? need not occur on every disk.
	states []string
}{
	"synced":    {[]string{"write f nnn", "sync f"}, []string{"f=nnn"}},
	"overwrite": {[]string{"write f nn"}, []string{"f=oo", "f=no", "f=on", "f=nn"}},
	"append":    {[]string{"append f ab"}, []string{"f=oo", "f=ooa", "f=oo_b", "f=ooab", "?f=ooa_", "?f=oo__"}},
	"create":    {[]string{"write g n", "sync g"}, []string{"f=oo", "f=oo g=n"}},
	"remove":    {[]string{"remove f"}, []string{"f=oo", ""}},
	"replace":   {[]string{"write g n", "sync g", "rename g f"}, []string{"f=oo", "f=oo g=n", "f=n"}},
	"durable":   {[]string{"write g n", "sync g", "rename g f", "sync ."}, []string{"f=n"}},
	"too early": {[]string{"write g n", "rename g f", "sync ."}, []string{"f=", "f=n", "?f=_"}},
	"reordered": {[]string{"write g n", "sync g", "remove f"}, []string{"f=oo", "f=oo g=n", "g=n", ""}},
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func playScenarios(files env.FS, root string) {
	for name, s := range scenarios {
		dir := path.Join(root, name)
		must(0, files.MkdirAll(dir, 0o700))
		must(0, files.SyncDir(root))
		for _, step := range append([]string{"write f oo", "sync f", "sync ."}, s.steps...) {
			words := strings.Fields(step)
			switch name := path.Join(dir, words[1]); {
			case words[0] == "remove":
				must(0, files.Remove(name))
			case words[0] == "rename":
				must(0, files.Rename(name, path.Join(dir, words[2])))
			case step == "sync .":
				must(0, files.SyncDir(dir))
			default:
				writeOrSync(must(files.OpenReadWrite(name)), words)
			}
		}
	}
}

func writeOrSync(f env.File, words []string) {
	defer f.Close()
	if words[0] == "sync" {
		must(0, f.Sync())
		return
	}
	offset := map[string]int64{"append": 2 * crash.SectorSize}[words[0]]
	for i, letter := range words[2] {
		must(f.WriteAt([]byte(strings.Repeat(string(letter), crash.SectorSize)), offset+int64(i)*crash.SectorSize))
	}
}

func stateOf(files env.FS, dir string) string {
	var state []string
	for _, name := range slices.Sorted(slices.Values(must(files.List(dir)))) {
		text := name + "="
		for sector := range slices.Chunk(must(env.ReadFile(files, path.Join(dir, name))), crash.SectorSize) {
			text += string(slices.Compact(slices.Clone(sector)))
		}
		state = append(state, strings.ReplaceAll(text, "\x00", "_"))
	}
	return strings.Join(state, " ")
}

// The three disks of the project leave the same states after a power loss.
func TestAllDisksHaveTheSameCrashStates(t *testing.T) {
	var tracked *disk.Disk
	dir := t.TempDir()
	for name, lose := range map[string]func(t *testing.T, seed uint64) (env.FS, string){
		"netsim": func(_ *testing.T, seed uint64) (env.FS, string) {
			d := netsim.NewDisk(seed, netsim.DiskConfig{Keep: []float64{0, 0.5, 0.5}, Prefix: 0.2})
			playScenarios(d, "/")
			d.PowerLoss()
			return d, "/"
		},
		"memfs": func(_ *testing.T, seed uint64) (env.FS, string) {
			d := NewDisk(seed)
			playScenarios(mount(d), "/")
			d.PowerLoss()
			return mount(d), "/"
		},
		"attack": func(t *testing.T, _ uint64) (env.FS, string) {
			var err error
			if tracked == nil {
				tracked, err = disk.New(dir, disk.Options{Filesystem: disk.POSIX})
			}
			if errors.Is(err, sandbox.ErrUnavailable) {
				t.Skip(err)
			}
			for name := range scenarios {
				require.NoError(t, os.RemoveAll(path.Join(dir, name)))
			}
			require.NoError(t, process.Run(t.Context(), process.Command{Argv: []string{must(os.Executable()), "scenarios", dir}, Disk: tracked}))
			must(tracked.PowerLoss())
			return osio.RealFS(), dir
		},
	} {
		t.Run(name, func(t *testing.T) {
			missing := map[[2]string]bool{}
			for name, s := range scenarios {
				for _, state := range s.states {
					if !strings.HasPrefix(state, "?") {
						missing[[2]string{name, state}] = true
					}
				}
			}
			for seed := uint64(0); len(missing) > 0; seed++ {
				require.Less(t, seed, uint64(1000), "states that never occur: %v", missing)
				files, root := lose(t, seed)
				for name, s := range scenarios {
					state := stateOf(files, path.Join(root, name))
					require.True(t, slices.Contains(s.states, state) || slices.Contains(s.states, "?"+state), "%s: %q", name, state)
					delete(missing, [2]string{name, state})
				}
			}
		})
	}
}
