//go:build amd64 || arm64

package simulate

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
)

// These tests look at what only the simulation does. Their nodes log what they see.

// observe runs a script without stalls, which must pass, and returns the logs of all nodes.
func observe(t *testing.T, nodes int, starting func(Node), script ...attack.Step) string {
	requireSimulations(t)
	test := toyTest(t, nodes)
	test.Faults, test.Script = nil, append([]attack.Step{}, script...)
	p := plan.Draw(plan.Test{Rate: test.Rate, Faults: nemesis.Plan{Script: test.Script, For: test.For}}, 1)
	saved := filepath.Join(t.TempDir(), planFile)
	require.NoError(t, writeJSON(saved, p.WithStalls(nil)))
	quickly(t, saved, test, toy{starting: starting}.server()).passes()
	var logs []byte
	for _, name := range must(filepath.Glob(filepath.Join(test.Dir, "*", "nodes", "*.log"))) {
		logs = append(logs, must(os.ReadFile(name))...)
	}
	return string(logs)
}

func step(f attack.Fault) attack.Step {
	f.For = 3 * time.Second
	return attack.Step{Fault: f, At: 4 * time.Second}
}

// KERNEL-1, KERNEL-3
func TestANodeCannotReachTheRealMachine(t *testing.T) {
	requireSimulations(t)
	// The process of the seed gets both from the one that has started it.
	const variable = "SIMULATE_TEST_OUTSIDE"
	dir, address, given := strings.Cut(os.Getenv(variable), " ")
	if !given {
		listener := must(net.Listen("tcp4", "127.0.0.1:0"))
		defer listener.Close()
		dir, address = t.TempDir(), listener.Addr().String()
		write(dir, "given", "from outside")
		t.Setenv(variable, dir+" "+address)
	}
	logs := observe(t, 2, func(n Node) {
		_, dialed := net.Dial("tcp4", address)
		_, resolved := net.LookupHost("example.invalid")
		Logf("dial: %v; lookup: %v; run: %v", describeResults([]any{dialed}), resolved != nil, exec.Command("/bin/true").Run() != nil)
		Logf("%s is %v", must(os.Hostname()), must(net.LookupHost(must(os.Hostname()))))
		Logf("read: %s", must(os.ReadFile(filepath.Join(dir, "given"))))
		Logf("node %d wrote %s", n.ID, must(os.ReadFile(write(dir, "new", fmt.Sprint(n.ID)))))
		_ = os.Remove(filepath.Join(dir, "given"))

		// On the real machine, this path leads from the data directory to the outside.
		upwards := strings.Repeat("../", 20) + dir
		data := int(must(os.Open(n.Dir)).Fd())
		check(unix.Mkdirat(data, upwards+"/by-descriptor", 0o755))
		check(os.Symlink(upwards, "link"))
		write("link", "by-link", "")
		Logf("the node sees %d files", len(must(os.ReadDir(dir))))
		_ = unix.Linkat(int(must(os.Open(filepath.Join(dir, "given"))).Fd()), "", data, "hard", unix.AT_EMPTY_PATH)
		write(n.Dir, "hard", "changed")
	})
	for _, want := range []string{
		"dial: connection refused; lookup: true; run: true", "n2 is [10.77.0.2]", "read: from outside", "node 1 wrote 1", "node 2 wrote 2",
		"the node sees 3 files",
	} {
		require.Contains(t, logs, want)
	}
	require.Len(t, must(os.ReadDir(dir)), 1)
	require.Equal(t, "from outside", string(must(os.ReadFile(filepath.Join(dir, "given")))))
}

// KERNEL-5
func TestAPauseStopsGoroutinesAndTimers(t *testing.T) {
	logs := observe(t, 1, func(Node) {
		report := func(what string, last time.Time) {
			if gap := time.Since(last); gap > 2*time.Second {
				Logf("%s stood still for %v", what, gap.Round(time.Second))
			}
		}
		go func() {
			for last := time.Now(); ; last = time.Now() {
				time.Sleep(10 * time.Millisecond)
				report("a goroutine", last)
			}
		}()
		var tick func()
		tick = func() {
			last := time.Now()
			time.AfterFunc(10*time.Millisecond, func() {
				report("a timer", last)
				tick()
			})
		}
		tick()
	}, step(attack.Fault{Kind: "pause"}))
	require.Contains(t, logs, "a goroutine stood still for 3s")
	require.Contains(t, logs, "a timer stood still for 3s")
}

// initialized is the origin of a monotonic clock, as many servers have one.
var initialized = time.Now()

func TestOnlyTheWallClockOfOneNodeIsShifted(t *testing.T) {
	logs := observe(t, 2, func(n Node) {
		go func() {
			for last := time.Now(); ; last = time.Now() {
				time.Sleep(time.Second)
				if wall := time.Now().Round(0).Sub(last.Round(0)); wall > time.Minute {
					Logf("node %d jumped by %v in %v, %v after the start", n.ID, wall-time.Second, time.Since(last), time.Since(initialized).Truncate(time.Minute))
				}
			}
		}()
	}, step(attack.Fault{Kind: "clock", Nodes: "2", Offset: time.Hour}))
	require.Contains(t, logs, "node 2 jumped by 1h0m0s in 1s, 0s after the start")
	require.NotContains(t, logs, "node 1 jumped")
}

func TestAStopIsGraceful(t *testing.T) {
	logs := observe(t, 1, func(Node) {
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGTERM)
		go func() {
			Logf("got the signal %v", <-signals)
			os.Exit(0)
		}()
	}, step(attack.Fault{Kind: "stop"}))
	require.Contains(t, logs, "got the signal terminated")
}

// Goal: a goroutine that the end of its process wakes changes no file, not even through memory
// (KERNEL-4). Method: it is waiting for a lock, which ends with an error.
func TestADeadProcessChangesNoFile(t *testing.T) {
	logs := observe(t, 1, func(n Node) {
		if !n.First {
			Logf("the file has %q", must(os.ReadFile("mapped")))
			return
		}
		file, other := must(os.OpenFile(write(".", "mapped", "alive"), os.O_RDWR, 0)), must(os.Open("mapped"))
		memory := must(unix.Mmap(int(file.Fd()), 0, 5, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
		memory = must(unix.Mremap(memory, 1<<20, unix.MREMAP_MAYMOVE))
		check(unix.Flock(int(file.Fd()), unix.LOCK_EX))
		go func() {
			_ = unix.Flock(int(other.Fd()), unix.LOCK_EX)
			_, _ = file.WriteAt([]byte("dead"), 0)
			copy(memory, "ghost")
		}()
	}, step(attack.Fault{Kind: "kill"}))
	require.Contains(t, logs, `the file has "alive"`)
}

// Goal: a package-level table of locked files does not make a start wait for an earlier one.
func TestEachStartSeesOtherNamesForItsFiles(t *testing.T) {
	var earlier os.FileInfo
	var earlierDir string
	logs := observe(t, 1, func(n Node) {
		info := must(os.Stat(write(n.Dir, "lock", "")))
		if !n.First {
			Logf("same path: %v, same file: %v", n.Dir == earlierDir, os.SameFile(info, earlier))
		}
		earlier, earlierDir = info, n.Dir
	}, step(attack.Fault{Kind: "kill"}))
	require.Contains(t, logs, "same path: false, same file: false")
}

// Goal: a peer learns of a kill at once, and of a power loss only after the host is back.
func TestAHostWithoutPowerIsSilent(t *testing.T) {
	for kind, want := range map[nemesis.Kind]string{"kill": "after 4s: EOF", "power-loss": "later than 7s: connection reset by peer"} {
		t.Run(string(kind), func(t *testing.T) {
			logs := observe(t, 2, func(n Node) {
				if n.ID == 1 {
					listener := must(net.Listen("tcp", ":7"))
					go func() { must(listener.Accept()) }()
					return
				}
				go func() {
					began := time.Now()
					time.Sleep(time.Millisecond)
					err := describeResults([]any{readError(must(net.Dial("tcp", "n1:7")))})
					if waited := time.Since(began); waited > 7*time.Second {
						Logf("later than 7s: %s", err)
					} else {
						Logf("after %v: %s", waited.Truncate(time.Second), err)
					}
				}()
			}, step(attack.Fault{Kind: kind, Nodes: "1"}), attack.Step{Fault: attack.Fault{Kind: "delay"}, At: 25 * time.Second})
			require.Contains(t, logs, want)
		})
	}
}
