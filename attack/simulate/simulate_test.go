package simulate

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/exec"
	httpdriver "github.com/holdfastdb/holdfast/attack/driver/http"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/internal/schedule"
)

// passes and fails check a recorder. That is nil in a process that is meant for a later call.
func (r *recorder) passes(texts ...string) { r.check(false, texts) }
func (r *recorder) fails(texts ...string)  { r.check(true, texts) }

func (r *recorder) check(failed bool, texts []string) {
	if r == nil {
		return
	}
	r.Helper()
	require.Equal(r.T, failed, r.failed, r.text)
	for _, text := range texts {
		require.Regexp(r.T, text, r.text)
	}
}

// find returns the first group of a pattern's first match.
func (r *recorder) find(pattern string) string {
	if r == nil {
		return ""
	}
	match := regexp.MustCompile(pattern).FindStringSubmatch(r.text)
	require.NotNil(r.T, match, "%s is not in:\n%s", pattern, r.text)
	return match[1]
}

const firstHash = `; hash (\w+)`

// Goal: a correct server passes under every fault that needs no second copy of the data, and each
// of those has an effect (SIMULATE-3).
func TestACorrectServerSurvivesAllFaults(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 3)
	test.For = 40 * time.Second
	for _, kind := range nemesis.Kinds() {
		f := attack.Fault{Kind: kind}
		switch kind {
		case nemesis.Wipe, nemesis.Corrupt, nemesis.Burst:
			continue
		case nemesis.PowerLoss, nemesis.SyncError, nemesis.FullDisk, nemesis.SlowSync, nemesis.HangSync, nemesis.Clock:
			f.Nodes = "1"
		case nemesis.Command:
			f.Action = action(func(context.Context, driver.Env) error { return nil })
		}
		test.Faults = append(test.Faults, f)
	}
	test.Bandwidth, test.CrashFirstStart = "10Mbit", new(true)
	quickly(t, "1-8", test, toy{}.server()).passes(`8 of 8 seeds passed`)
}

func TestTheDefaultsRunAFewSeeds(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 3)
	test.Faults = nil
	// The server never syncs, so the default slow syncs have no effect.
	record(t, test, toy{noSync: true}.server()).passes(`5 of 5 seeds passed`)
}

func TestAFaultWithoutAnEffectIsNoPass(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 1, attack.Fault{Kind: "slow-sync"})
	quickly(t, "1-2", test, toy{noSync: true}.server()).fails(`inconclusive: no slow-sync had an effect in 2 seeds`)
}

func TestSeedsWithoutEvidenceAreNoPass(t *testing.T) {
	requireSimulations(t)
	// Only node 1 has the data, so no other node takes over from it.
	test := toyTest(t, 3)
	test.Tolerates, test.Faults = nil, nil
	test.Script = []attack.Step{{Fault: attack.Fault{Kind: "pause", Nodes: "1"}, Until: "failover"}}
	quickly(t, "1-2", test, toy{}.server()).fails(`no other node acknowledged a write`, `(?s)inconclusive: only 0 of 2 seeds.*report: `)
}

// Goal: the faults that TestACorrectServerSurvivesAllFaults lacks work too.
func TestWipesAndBursts(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 2, attack.Fault{Kind: "wipe", Nodes: "1"}, attack.Fault{Kind: "corrupt", Nodes: "1"})
	quickly(t, "1", test, toy{}.server()).fails(`seed 1: violation`)

	test = toyTest(t, 1, attack.Fault{Kind: "burst"})
	test.Client.(*httpdriver.Driver).Write = &httpdriver.Request{Method: "POST", Path: "/{key}", Body: "{value}"}
	test.Load = &attack.SteadyLoad{Rate: 10}
	quickly(t, "1", test, toy{}.server()).passes()
}

// Goal: a failure names its report, and its seed and its saved plan repeat it (SIMULATE-1,
// SIMPLAN-2).
func TestAMissingSyncIsFoundAndRepeats(t *testing.T) {
	requireSimulations(t)
	test, server := toyTest(t, 1, attack.Fault{Kind: "power-loss"}), toy{noSync: true}.server()
	found := quickly(t, "1", test, server)
	found.fails(`seed 1: violation`, `node 1 lost power`,
		`repeat it: HOLDFAST_SCHEDULE=1 HOLDFAST_EXPLAIN=0 go test -run '\^TestAMissingSyncIsFoundAndRepeats\$' github.com/\S+/attack/simulate\n`)
	if found != nil {
		page, err := os.ReadFile(found.find(`report: (.*)`))
		require.NoError(t, err)
		require.Contains(t, string(page), "github.com/stretchr/testify", "the report lists the versions")
	}
	saved := filepath.Join(found.find(`logs: (.*)`), planFile)
	quickly(t, saved, test, server).fails(`seed 1: violation`, found.find(firstHash))
}

// Goal: stalls find a race that no fault is needed for, and the explanation has only its stall.
func TestARaceIsReducedToItsStall(t *testing.T) {
	requireSimulations(t)
	test, server := toyTest(t, 1, attack.Fault{Kind: "delay"}, attack.Fault{Kind: "clock"}), toy{racy: true, noSync: true}.server()
	found := record(t, test, server, schedule.Variable, "1-100")
	found.fails(`to 0 faults and 1 stall with the same violation`, `(?s)stall: a goroutine of node 1 waits for \S+\n +in simulate.toy.main\S+ \(toy_test.go:\d+\)`)
	reduced := found.find(`HOLDFAST_SCHEDULE=(\S+reduced\S+)`)
	if found != nil {
		output, err := os.ReadFile(filepath.Join(filepath.Dir(reduced), "nodes", "node1.log"))
		require.NoError(t, err)
		require.Contains(t, string(output), "a goroutine is stalled for")
		require.Contains(t, string(output), " has read ")
	}
	quickly(t, reduced, test, server).fails(`violation`, `and 1 stall in`)
}

func TestLogfKeepsTheCourse(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 2, attack.Fault{Kind: "kill"})
	server := func(logs bool) Server {
		return toy{serving: func(http.ResponseWriter) {
			if logs {
				Logf("serving at %v", time.Now())
			}
		}}.server()
	}
	quiet := quickly(t, "1", test, server(false))
	quickly(t, "1", test, server(true)).passes(quiet.find(firstHash))
}

// SIMULATE-1
func TestRunsThatDifferHaveNoVerdict(t *testing.T) {
	requireSimulations(t)
	differing := toy{serving: func(w http.ResponseWriter) { w.Header().Set("Job", os.Getenv(jobVariable)) }}
	quickly(t, "1", toyTest(t, 1), differing.server()).fails(`seed 1 does not repeat, so it has no verdict`)
}

// Goal: a cluster that does not serve after the faults is a violation, with the stacks of its
// nodes.
func TestADeadlockIsAViolation(t *testing.T) {
	requireSimulations(t)
	server := toy{starting: func(n Node) {
		if !n.First {
			select {}
		}
	}}.server()
	found := quickly(t, "1", toyTest(t, 1, attack.Fault{Kind: "kill"}), server)
	found.fails(`violation \(availability/never-served\)`)
	stacks, err := os.ReadFile(filepath.Join(found.find(`logs: (.*)`), "goroutines.txt"))
	require.NoError(t, err)
	require.Contains(t, string(stacks), "TestADeadlockIsAViolation")
}

func TestAPanicEndsOnlyItsNode(t *testing.T) {
	requireSimulations(t)
	server := toy{starting: func(n Node) {
		if n.ID == 2 && n.First {
			time.AfterFunc(5*time.Second, func() { new(sync.Mutex).Unlock() })
		}
	}}.server()
	quickly(t, "1", toyTest(t, 2), server).fails(`node 2 exited by itself \(exit status 2\)`, `unlock of unlocked mutex`, `simulate_test.go:\d+`)
}

var sharedMutex sync.Mutex

// SIMULATE-2, KERNEL-2, KERNEL-6
func TestLimitsOfTheSimulationAreNotBlamedOnTheServer(t *testing.T) {
	requireSimulations(t)
	var sharedSocket net.PacketConn
	for name, c := range map[string]struct {
		starting func(Node)
		want     string
	}{
		"flag":    {func(Node) { flag.Int("size", 0, "") }, `its own flag.FlagSet`},
		"handler": {func(Node) { http.HandleFunc("/", http.NotFound) }, `its own http.ServeMux`},
		"mutex": {func(n Node) {
			if n.ID == 1 {
				sharedMutex.Lock()
			}
		}, `node 1 \(start 1\) ended while it held a mutex, which it had locked in \S+ \(simulate_test.go:\d+\), and node 1 \(start \d+\) waits`},
		"socket": {func(n Node) {
			if n.ID == 1 {
				sharedSocket, _ = net.ListenPacket("udp", ":53")
				return
			}
			time.Sleep(time.Millisecond)
			_, _ = sharedSocket.WriteTo(nil, sharedSocket.LocalAddr())
		}, `node 2 \(start 1\) uses a socket of node 1`},
		"call": {func(Node) {
			_, err := net.Listen("unix", "socket")
			log.Fatal(err)
		}, `(?s)a system call that is not simulated.*socket \(a Unix socket\) in \S+ \(simulate_test.go:\d+\)`},
		"loop": {func(Node) {
			for never := new(atomic.Bool); !never.Load(); {
			}
		}, `(?s)a loop that never waits.*simulate_test.go`},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "loop" {
				maxSpin = time.Second
			}
			found := quickly(t, "1", toyTest(t, 2, attack.Fault{Kind: "kill", Nodes: "1"}), toy{starting: c.starting}.server())
			found.fails(`seed 1 has no verdict: the run has met a limit of the simulation`, c.want)
			require.NotContains(t, found.text, "violation")
		})
	}
}

func TestAFailureNamesTheVariablesThatNodesShare(t *testing.T) {
	requireSimulations(t)
	starts := 0
	server := toy{starting: func(Node) {
		sharedMutex.Lock()
		defer sharedMutex.Unlock()
		starts++
		if starts > 2 {
			log.Fatal("started too often")
		}
	}}.server()
	quickly(t, "1", toyTest(t, 2, attack.Fault{Kind: "kill"}), server).fails(`the verdict is about the simulation.* locked in \S+ \(simulate_test.go:\d+\)`)
}

func TestADriverThatHangsEndsTheRun(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 1)
	test.Client = driver.Func(func(context.Context, driver.Env) (driver.Client, error) { select {} })
	quickly(t, "1", test, toy{}.server()).fails(`has not ended after`)
}

// Goal: the same test runs with real processes, whose nodes get the same description and setup.
func TestRealProcesses(t *testing.T) {
	if os.Getenv(callVariable) == "" {
		if err := cluster.Check(cluster.Namespaces, 2); err != nil {
			t.Skip(err)
		}
	}
	test := toyTest(t, 2, attack.Fault{Kind: "kill", Nodes: "2", For: 100 * time.Millisecond})
	test.For, test.Timeout = 2*time.Second, 20*time.Second
	server := toy{noSync: true, starting: func(n Node) {
		_, err := os.Stat("started")
		if n.First != errors.Is(err, os.ErrNotExist) || os.WriteFile(filepath.Join(n.Dir, "started"), nil, 0o644) != nil {
			log.Fatalf("the node %+v has a wrong directory, or is wrong about its first start", n)
		}
	}}.server()
	setUp := false
	server.Setup = func(ctx context.Context, env driver.Env) error {
		conn, err := env.Dial(ctx, env.Address("client"))
		if setUp = err == nil; setUp {
			return conn.Close()
		}
		return err
	}
	record(t, test, server, realVariable, "1").passes(`runs with real processes`, `node 2 is killed`)
	require.True(t, setUp)
}

func TestMistakesAreNamedBeforeAnythingRuns(t *testing.T) {
	for want, change := range map[string]func(*attack.Test, *Server){
		`needs a Main`:                       func(_ *attack.Test, s *Server) { s.Main = nil },
		`setting Start has a shell command`:  func(t *attack.Test, _ *Server) { t.Start = []string{"server"} },
		`setting Client has a shell command`: func(t *attack.Test, _ *Server) { t.Client = &exec.Driver{Command: "client"} },
		`setting Faults has a shell command`: func(t *attack.Test, _ *Server) { t.Script = []attack.Step{{Fault: attack.Fault{Run: "x"}}} },
		`unknown fault "kil"`:                func(t *attack.Test, _ *Server) { t.Faults = []attack.Fault{{Kind: "kil"}} },
		`nodes: must be between`:             func(t *attack.Test, _ *Server) { t.Nodes = -1 },
	} {
		test, server := toyTest(t, 1), toy{}.server()
		change(&test, &server)
		record(t, test, server).fails(want)
	}
	empty := filepath.Join(t.TempDir(), planFile)
	require.NoError(t, os.WriteFile(empty, []byte("{}"), 0o644))
	for _, c := range [][3]string{
		{schedule.Variable, "many", `must be a positive number`},
		{schedule.Variable, "missing.json", `cannot use the plan`},
		{schedule.Variable, empty, `lacks a seed`},
		{realVariable, "maybe", `must be 1 or 0`},
		{explainVariable, "5", `must be a duration`},
	} {
		record(t, toyTest(t, 1), toy{}.server(), c[0], c[1]).fails(c[2])
	}
}

// SIMULATE-4
func TestSeedsAreNeverRunInRealTimeUnasked(t *testing.T) {
	build := buildProgram
	defer func() { buildProgram = build }()
	buildProgram = func() (*program, error) { return nil, errors.New("the edits do not apply") }
	quickly(t, "1", toyTest(t, 1), toy{}.server()).fails(`(?s)the edits do not apply.*set HOLDFAST_REAL=1`)

	if os.Getenv(callVariable) == "" {
		if err := cluster.Check(cluster.Proxy, 1); err != nil {
			t.Skip(err)
		}
	}
	test := toyTest(t, 1)
	test.For, test.Timeout = time.Second, 20*time.Second
	record(t, test, toy{noSync: true}.server()).passes(`seed 1 runs with real processes`)
}

func TestAProgramWithOtherModulesIsNoticed(t *testing.T) {
	modules, err := listModules()
	require.NoError(t, err)
	require.Empty(t, otherModule(ownFileNames(), modules))
	names := []byte("example.com/same@v1.0.0/a.go\x00example.com/server@v1.1.10/b.go")
	listed := []module{{"example.com/same", "v1.0.0"}, {"example.com/unused", "v1.0.0"}, {"example.com/server", "v1.1.1"}}
	require.Equal(t, "example.com/server@v1.1.1", otherModule(names, listed))
}

func TestAnUnknownPortIsNamed(t *testing.T) {
	defer func() { require.Contains(t, fmt.Sprint(recover()), `no port named "peer"`) }()
	Node{ID: 1}.Address("peer")
}
