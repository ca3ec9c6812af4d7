package maelstrom_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/maelstrom"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testcache"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

var binDir string

func TestMain(m *testing.M) {
	code := m.Run()
	if binDir != "" {
		_ = os.RemoveAll(binDir)
	}
	os.Exit(code)
}

var buildExample = sync.OnceValues(func() (bin string, err error) {
	if binDir, err = os.MkdirTemp("", "maelstrom-node"); err != nil {
		return "", err
	}
	bin = filepath.Join(binDir, "node")
	const example = "../../examples/maelstrom"
	if err := testcache.DependOn(context.Background(), example); err != nil {
		return "", err
	}
	if out, err := exec.Command("go", "build", "-o", bin, example).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return bin, nil
})

func nodes(count int) maelstrom.Names {
	names, _ := maelstrom.Numbered(count)
	return names
}

// options returns those of a short run of the example, whose bounds hold on a busy machine.
func options(t *testing.T, workload, bug string, faults ...string) maelstrom.Options {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("nodes cannot be started on Windows")
	}
	if slices.Contains(faults, "power-loss") && sandbox.Check() != nil {
		t.Skipf("power loss cannot be simulated: %v", sandbox.Check())
	}
	bin, err := buildExample()
	require.NoError(t, err)
	o := maelstrom.Defaults()
	o.Workload, o.Bin, o.Args, o.Nemesis, o.Dir, o.Seed = workload, bin, []string{workload, bug}, faults, t.TempDir(), 1
	o.Nodes, o.Clients, o.Rate, o.TimeLimit = nodes(3), 6, 400, 200*time.Millisecond*time.Duration(1+len(faults))
	o.Timeout, o.Ready, o.Recovery = time.Minute, time.Minute, time.Minute
	if bug != "" || strings.HasSuffix(workload, "counter") {
		o.Recovery = 0
	}
	return o
}

// runUntil repeats a run for longer while its outcome is one of those that chance can cause.
func runUntil(t *testing.T, o maelstrom.Options, want verdict.Outcome) *engine.Result {
	t.Helper()
	for attempt := 1; ; attempt++ {
		res, err := maelstrom.Run(t.Context(), o)
		require.NoError(t, err)
		got := res.Verdict.Outcome
		if got == want || attempt == 8 || got != verdict.Vacuous && got != verdict.Pass {
			require.Equal(t, want, got, "%s", strings.Join(res.Details(), "\n"))
			require.FileExists(t, filepath.Join(res.Dir, engine.ReportFile))
			return res
		}
		o.TimeLimit, o.Seed = o.TimeLimit*3/2, o.Seed+1
	}
}

func TestCorrectNodesPass(t *testing.T) {
	t.Parallel()
	for workload, faults := range map[string][]string{
		"echo": {"pause"}, "unique-ids": {"partition", "kill"}, "broadcast": {"partition", "kill"}, "g-set": {"power-loss"},
		"g-counter": {"partition"}, "pn-counter": nil, "lin-kv": {"kill"}, "txn-list-append": nil, "txn-rw-register": nil, "kafka": {"kill"},
	} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			res := runUntil(t, options(t, workload, "", faults...), verdict.Pass)
			require.NoDirExists(t, filepath.Join(res.Dir, "data"))
			if workload == "broadcast" {
				require.Positive(t, res.Verdict.Evidence.Count(maelstrom.CounterMessages))
				require.Positive(t, res.Verdict.Evidence.Count("messages dropped by partitions"))
				require.Contains(t, res.Summary, "Stable latency")
			}
		})
	}
}

func TestBrokenNodesAreCaught(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, c := range []struct {
		workload, bug string
		faults        []string
		says          string
	}{
		{"echo", "shout", nil, "HELLO"},
		{"unique-ids", "no-prefix", nil, "generated twice"},
		{"broadcast", "no-retry", []string{"partition"}, "acknowledged"},
		{"g-set", "no-gossip", nil, "acknowledged"},
		{"g-counter", "stale-read", nil, "count"},
		{"pn-counter", "no-cas", nil, "count"},
		{"lin-kv", "seq-kv", nil, "register"},
		{"lin-kv", "lww-kv", nil, "register"},
		{"txn-list-append", "no-cas", nil, "append"},
		{"txn-rw-register", "no-cas", nil, "write"},
		{"txn-rw-register", "no-coordination", []string{"partition"}, "write"},
		{"kafka", "no-cas", nil, "has both the messages"},
		{"kafka", "skip", nil, "skipped offset"},
	} {
		t.Run(c.workload+"/"+c.bug, func(t *testing.T) {
			t.Parallel()
			o := options(t, c.workload, c.bug, c.faults...)
			if c.bug == "no-cas" {
				o.Latency = 5 * time.Millisecond
			}
			if c.bug == "stale-read" { // the more nodes there are, the further each one lags
				o.Nodes, o.Clients = nodes(8), 8
			}
			res := runUntil(t, o, verdict.Violated)
			require.Contains(t, strings.Join(res.Details(), "\n"), c.says)
		})
	}
}

func TestPowerLossFindsAMissingSync(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	// A single node has no peer from which it could recover its elements.
	o := options(t, "g-set", "no-fsync", "power-loss")
	o.Nodes = nodes(1)
	runUntil(t, o, verdict.Violated)
	o.Nemesis = []string{"kill"}
	runUntil(t, o, verdict.Pass)
}

func TestAvailability(t *testing.T) {
	t.Parallel()
	o := options(t, "txn-rw-register", "no-coordination", "partition")
	o.Nodes, o.Availability, o.ConsistencyModels = nodes(2), 1, []string{"read-uncommitted", "read-committed"}
	runUntil(t, o, verdict.Pass)

	o = options(t, "echo", "", "kill")
	o.Availability = 1
	require.Contains(t, runUntil(t, o, verdict.Stalled).Details()[0], "the availability must be 100%")
}

// prelude begins the script of a node n0. Its function reply answers the next request with the
// given fields.
const prelude = `echo 'my last words' >&2
reply() {
	read -r line
	id=${line#*\"msg_id\":}; src=${line#*\"src\":}
	echo "{\"src\":\"n0\",\"dest\":${src%%,*},\"body\":{\"in_reply_to\":${id%%,*},$1}}"
}
`

// MAEL-5
func TestProtocolErrorsNameTheLine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ script, want string }{
		"not JSON":     {`echo starting up`, "log to standard error:\n  starting up"},
		"no source":    {`echo '{"dest":"c0","body":{}}'`, `has no "src"`},
		"no reply ID":  {`echo '{"src":"n0","dest":"c0","body":{"type":"init_ok"}}'`, `has no "in_reply_to"`},
		"destination":  {`echo '{"src":"n0","dest":"lin_kv","body":{}}'`, `"lin-kv"`},
		"init refused": {`reply '"type":"error","code":10'`, "did not accept init"},
		"exit":         {`exit 3`, "exit status 3"},
		"wrong type":   {`reply '"type":"init_ok"'; reply '"type":"echo"'`, `must be "echo_ok"`},
		"no field":     {`reply '"type":"init_ok"'; reply '"type":"echo_ok"'`, `has no "echo"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := options(t, "echo", "")
			o.Nodes, o.Clients, o.TimeLimit = nodes(1), 1, 30*time.Minute
			o.Bin, o.Args = "/bin/sh", []string{"-c", prelude + c.script + "; cat >/dev/null"}
			_, err := maelstrom.Run(t.Context(), o)
			require.ErrorContains(t, err, c.want)
			require.ErrorContains(t, err, "my last words")
		})
	}
}

// Some exercises of Maelstrom's tutorial have nodes that answer every request with an error.
func TestErrorRepliesDoNotEndTheRun(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, workload := range []string{"unique-ids", "lin-kv"} {
		o := options(t, workload, "")
		o.Nodes, o.Clients, o.Bin = nodes(1), 1, "/bin/sh"
		o.Args = []string{"-c", prelude + `reply '"type":"init_ok"'; while :; do reply '"type":"error"'; done`}
		ctx, cancel := context.WithCancel(t.Context())
		o.TimeLimit, o.Progress = 30*time.Minute, func(p engine.Progress) {
			if p.Failed+p.Unknown > 1 {
				cancel()
			}
		}
		res, err := maelstrom.Run(ctx, o)
		cancel()
		require.NoError(t, err, workload)
		require.Zero(t, res.OK, workload)
		require.Empty(t, res.Verdict.Violations, workload)
	}
}

func TestNodesHaveTheGivenNames(t *testing.T) {
	t.Parallel()
	o := options(t, "broadcast", "")
	o.Nodes = maelstrom.Names{"west", "n7", "east"}
	log, err := os.ReadFile(filepath.Join(runUntil(t, o, verdict.Pass).Dir, "east.log"))
	require.NoError(t, err)
	require.Equal(t, "east has started\n", string(log))
}

func TestRateZeroSendsNoRequests(t *testing.T) {
	t.Parallel()
	o := options(t, "lin-kv", "")
	o.Rate = 0
	res := runUntil(t, o, verdict.Vacuous)
	require.EqualValues(t, 2*len(o.Nodes), res.Verdict.Evidence.Count("messages from and to clients"), "only init and its reply")
}

func TestSilentNode(t *testing.T) {
	t.Parallel()
	o := options(t, "echo", "")
	o.Nodes, o.Bin, o.Args, o.Ready = nodes(1), "/bin/sh", []string{"-c", "cat >/dev/null"}, 100*time.Millisecond
	_, err := maelstrom.Run(t.Context(), o)
	require.ErrorContains(t, err, "n0 did not answer init within 100ms")
}

func TestLogShowsStderrAndMessages(t *testing.T) {
	t.Parallel()
	o := options(t, "echo", "")
	var log strings.Builder
	o.LogStderr, o.LogSend, o.Log = true, true, func(line string) { log.WriteString(line + "\n") }
	res := runUntil(t, o, verdict.Pass)
	require.Contains(t, log.String(), "n2: n2 has started")
	require.Contains(t, log.String(), "send c0 -> n1")
	saved, err := os.ReadFile(filepath.Join(res.Dir, "n2.log"))
	require.NoError(t, err)
	require.Equal(t, "n2 has started\n", string(saved))
}

func TestMistakesNameTheFlag(t *testing.T) {
	t.Parallel()
	for flag, change := range map[string]func(*maelstrom.Options){
		"workload":           func(o *maelstrom.Options) { o.Workload = "linkv" },
		"bin":                func(o *maelstrom.Options) { o.Bin = o.Dir },
		"nodes":              func(o *maelstrom.Options) { o.Nodes = nil },
		"nemesis":            func(o *maelstrom.Options) { o.Nodes, o.Nemesis = nodes(1), []string{"partition"} },
		"time-limit":         func(o *maelstrom.Options) { o.TimeLimit, o.Nemesis = time.Millisecond, []string{"kill"} },
		"topology":           func(o *maelstrom.Options) { o.Topology = "ring" },
		"availability":       func(o *maelstrom.Options) { o.Availability = 99 },
		"consistency-models": func(o *maelstrom.Options) { o.ConsistencyModels = []string{"causal"} },
	} {
		o := options(t, "echo", "")
		change(&o)
		_, err := maelstrom.Run(t.Context(), o)
		mistake, ok := errors.AsType[*driver.SettingError](err)
		require.True(t, ok, "%s: %v", flag, err)
		require.Equal(t, []string{flag}, mistake.Path)
	}
}
