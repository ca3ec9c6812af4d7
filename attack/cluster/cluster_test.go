//go:build unix

package cluster

import (
	"bufio"
	"context"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/events"
)

func TestIsolatedNodeIsAnOrdinaryUserWithFreshPIDs(t *testing.T) {
	r := launch(t, config(t.TempDir(), Namespaces, 1))
	require.NotEqual(t, "0", r.do(1, "sh id -u"))
	require.Regexp(t, `^CapEff:\s0+$`, r.do(1, "sh grep CapEff /proc/self/status"))
	stale := r.do(1, "pid")
	require.NoError(t, r.Kill(t.Context(), 1))
	r.start(1)
	require.Equal(t, "absent", r.do(1, "sh kill -0 "+stale+" 2>&- || echo absent"))
}

func TestIsolatedNodesDoNotShareTemporaryFiles(t *testing.T) {
	r := launch(t, config(t.TempDir(), Namespaces, 2))
	tempDir := r.do(1, `sh touch "$TMPDIR/table" && echo "$TMPDIR"`)
	require.FileExists(t, tempDir+"/table")
	require.Equal(t, "absent", r.do(2, `sh test -d "$TMPDIR" && ! test -e "$TMPDIR/table" && echo absent`))
	require.NoError(t, r.Close(true))
	require.NoDirExists(t, tempDir)
}

// CLUSTER-2
func TestDialFailsUnlessTheServerIsReached(t *testing.T) {
	eachNetwork(t, func(t *testing.T, network Network) {
		cfg := config(t.TempDir(), network, 1)
		cfg.Ports = append(cfg.Ports, "unused")
		r := launch(t, cfg)
		_, err := r.Dial(t.Context(), r.Layout()[0].Ports["unused"].Public)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)

		r.Set(map[relay.Link]relay.Rule{{From: relay.Outside, To: 1}: {Hold: relay.HoldBoth}})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err = r.Dial(ctx, r.address(1))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		r.Set(nil)

		require.NoError(t, r.Kill(t.Context(), 1))
		_, err = r.Dial(t.Context(), r.address(1))
		require.ErrorIs(t, err, ErrDown)
		if network == Hosts {
			return // It has no listeners on the host.
		}
		for _, address := range []string{r.address(1), r.Layout()[0].Ports["main"].Listen} {
			_, err = net.Listen("tcp", address)
			require.ErrorIs(t, err, syscall.EADDRINUSE)
		}
	})
}

// CLUSTER-3, SANDBOX-6
func TestPauseAndKillReachDaemons(t *testing.T) {
	eachNetwork(t, func(t *testing.T, network Network) {
		cfg := config(t.TempDir(), network, 1)
		r := launch(t, cfg)
		r.do(1, "daemon")
		await(t, func() bool { return r.read(1, "ticks") != "" })
		require.NoError(t, r.Pause(t.Context(), 1))
		// The daemon may have been waiting for the disk inside one more write.
		limit := len(r.read(1, "ticks")) + 1
		reply := make(chan string, 1)
		go func() { reply <- must(r.try(1, "ping")) }()
		time.Sleep(100 * time.Millisecond)
		require.LessOrEqual(t, len(r.read(1, "ticks")), limit)
		require.Empty(t, reply)
		require.NoError(t, r.Resume(t.Context(), 1))
		require.Equal(t, "ok", <-reply)
		await(t, func() bool { return len(r.read(1, "ticks")) > limit })

		pids := r.lifeOf(r.nodes[0]).group.PIDs()
		require.GreaterOrEqual(t, len(pids), 4)
		require.NoError(t, r.Kill(t.Context(), 1))
		for _, pid := range pids {
			if runtime.GOOS != "linux" {
				// Without the guard of package sandbox, a dead orphan stays until init has reaped it.
				await(t, func() bool { return syscall.Kill(pid, 0) != nil })
			}
			require.ErrorIs(t, syscall.Kill(pid, 0), syscall.ESRCH)
		}
		require.Empty(t, r.Running())
		require.Empty(t, r.Exits())
		require.ErrorIs(t, r.Kill(t.Context(), 1), ErrDown)
		require.ErrorIs(t, r.Pause(t.Context(), 1), ErrDown)
		var kinds []events.Kind
		for _, e := range cfg.Course.End().Before() {
			kinds = append(kinds, e.Kind)
		}
		require.Equal(t, []events.Kind{events.Up, events.Pause, events.Resume, events.Down}, kinds)
	})
}

// CLUSTER-4
func TestExitOfOneServerEndsTheNode(t *testing.T) {
	eachNetwork(t, func(t *testing.T, network Network) {
		cfg := config(t.TempDir(), network, 1)
		program := cfg.Program
		cfg.Program = func(id uint64, all []Layout) (Program, error) {
			p, err := program(id, all)
			p.Start = append(p.Start, "sleep 1000")
			return p, err
		}
		r := launch(t, cfg)
		_, _ = r.try(1, "exit")
		await(t, func() bool { return len(r.Running()) == 0 })
		exits := r.Exits()
		require.Len(t, exits, 1)
		require.Equal(t, "exit status 3", exits[0].Status)
		require.Contains(t, exits[0].Output, "giving up")
		r.start(1)
		require.ErrorContains(t, r.Start(t.Context(), 1), "already running")
		require.NoError(t, r.Close(true))
		require.Len(t, r.Exits(), 1)
		require.Equal(t, "initial\n", r.read(1, "born"))
		require.ErrorIs(t, r.Start(t.Context(), 1), errClosed)
	})
}

// GROUP-4
func TestPowerLossTakesOnlyUnsyncedData(t *testing.T) {
	skipWithout(t, CheckPower())
	eachNetwork(t, func(t *testing.T, network Network) {
		cfg := config(t.TempDir(), network, 2)
		cfg.Disk = &disk.Options{}
		r := launch(t, cfg)
		for _, id := range r.Members() {
			r.do(id, "sync durable")
			r.do(id, "write lost")
			r.do(id, "sh echo overwritten > $PWD/born")
		}
		require.NoError(t, r.Kill(t.Context(), 2))
		require.Equal(t, "durablelost", r.read(2, "data"))
		losses, err := r.LosePower(t.Context(), 2, 1)
		require.NoError(t, err)
		require.Len(t, losses, 2)
		for _, loss := range losses {
			require.Equal(t, loss.Node == 1, loss.Killed)
			require.Equal(t, []string{"born", "data"}, loss.LostFiles)
			require.Equal(t, "durable", r.read(loss.Node, "data"))
			require.Equal(t, "initial\n", r.read(loss.Node, "born"))
		}
		require.Empty(t, r.Running())
		require.Empty(t, r.Exits())
		r.start(1)
		require.Equal(t, "ok", r.do(1, "sync again"))
	})
}

// CLUSTER-6, GROUP-5
func TestNothingSurvivesTheCaller(t *testing.T) {
	eachNetwork(t, func(t *testing.T, network Network) {
		dir := t.TempDir()
		caller := exec.Command(os.Args[0], "caller", dir, string(network))
		caller.Stderr = os.Stderr
		out := must(caller.StdoutPipe())
		require.NoError(t, caller.Start())
		fields := strings.Fields(must(bufio.NewReader(out).ReadString('\n')))
		require.Greater(t, len(fields), 4)
		require.FileExists(t, dir+"/node1/born")
		require.NoError(t, caller.Process.Kill())
		require.Error(t, caller.Wait())

		await(t, func() bool {
			return !slices.ContainsFunc(must(os.ReadDir(dir)), fs.DirEntry.IsDir)
		})
		require.FileExists(t, dir+"/node1.log")
		for _, pid := range fields[1:] {
			await(t, func() bool { return syscall.Kill(must(strconv.Atoi(pid)), 0) == syscall.ESRCH })
		}
		if network != Hosts {
			require.NoError(t, must(net.Listen("tcp", fields[0])).Close())
		}
	})
}

func TestCommandsReportTheirOutput(t *testing.T) {
	cfg := config(t.TempDir(), Proxy, 1)
	cfg.Program = func(uint64, []Layout) (Program, error) {
		return Program{Init: []string{"printf 'no %s' luck; exit 2"}, Start: []string{"true"}}, nil
	}
	r := create(t, cfg)
	require.ErrorContains(t, r.Init(t.Context()), "exit status 2; its last output:\nno luck")
	out, err := r.Run(t.Context(), "ls; echo warning >&2")
	require.NoError(t, err)
	require.Equal(t, "node1\nnode1.log\n", out)
	_, err = r.Run(t.Context(), "echo a; echo b >&2; false")
	require.ErrorContains(t, err, "exit status 1; its last output:\na\nb")

	interrupted := make(chan error)
	go func() {
		_, err := r.Run(t.Context(), "touch node1/running; sleep 1000")
		interrupted <- err
	}()
	await(t, func() bool { return len(must(os.ReadDir(r.Layout()[0].Dir))) > 0 })
	require.NoError(t, r.Close(false))
	require.ErrorIs(t, <-interrupted, errClosed)
}

func TestNewRejectsMistakesAndLeavesNoData(t *testing.T) {
	skipWithout(t, Check(Proxy, 1))
	for want, change := range map[string]func(*Config){
		"namespace":   func(c *Config) { c.Network = "namespaces" },
		"1 to 64":     func(c *Config) { c.Nodes = 0 },
		"must differ": func(c *Config) { c.Ports = []string{"a", "a"} },
		"must be inside": func(c *Config) {
			c.Program = func(uint64, []Layout) (Program, error) {
				return Program{Start: []string{"true"}, Files: map[string]string{"../x": ""}}, nil
			}
		},
	} {
		cfg := config(t.TempDir(), Proxy, 2)
		change(&cfg)
		_, err := New(cfg)
		require.ErrorContains(t, err, want)
		require.Empty(t, must(os.ReadDir(cfg.Dir)))
	}
	cfg := config(t.TempDir(), Proxy, 2)
	require.NoError(t, os.Mkdir(cfg.Dir+"/node2", 0o700))
	_, err := New(cfg)
	require.ErrorIs(t, err, os.ErrExist)
	require.DirExists(t, cfg.Dir+"/node2")
}

func TestFixNamesTheSettingThatForbidsNamespaces(t *testing.T) {
	ubuntu := map[string]string{"kernel.apparmor_restrict_unprivileged_userns": "1"}
	require.Contains(t, namespaceFix(func(name string) string { return ubuntu[name] }), "apparmor_restrict_unprivileged_userns=0")
	require.NotContains(t, namespaceFix(func(string) string { return "" }), "sysctl")
}
