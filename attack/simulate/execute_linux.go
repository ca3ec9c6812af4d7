//go:build amd64 || arm64

package simulate

import (
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/internal/extension"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/search"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/kernel"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/schedule"
)

const canSimulate = true

// simulating is set in a process that executes a job.
var simulating bool

func logInSimulation(format string, args ...any) bool {
	if simulating {
		kernel.Logf(format, args...)
	}
	return simulating
}

// simulation is the execution of a job. It implements engine.Simulation.
type simulation struct {
	*kernel.World
	session *session
	job     job
	scratch string
	system  engine.System
	// hash is taken before the run is saved, which not all runs are.
	hash string
	// pulses counts the seconds of virtual time, and checking is set while that stands still.
	pulses   atomic.Int64
	checking atomic.Bool
}

// executeJob runs the job of this process, and does not return.
func (s *session) executeJob(t *testing.T) {
	sim := &simulation{session: s, scratch: os.Getenv(jobVariable)}
	if err := readJSON(filepath.Join(sim.scratch, jobFile), &sim.job); err != nil {
		log.Fatal(err)
	}
	if err := os.Setenv("TMPDIR", "/tmp"); err != nil {
		log.Fatal(err)
	}
	simulating = true
	go sim.watchForSpinning()
	synctest.Test(t, func(*testing.T) { sim.run() })
}

func (sim *simulation) run() {
	s, dir := sim.session, sim.job.Dir
	go sim.watchForHanging()
	var err error
	if dir == "" {
		dir = filepath.Join(sim.scratch, "run")
		if err := os.Mkdir(dir, 0o755); err != nil {
			log.Fatal(err)
		}
	}
	sim.World, err = kernel.New(kernel.Config{
		Plan: &sim.job.Plan, Nodes: s.test.Nodes, Scratch: sim.scratch, Main: sim.main,
		Abandon: func(reason string) { sim.finish(&outcome{Problem: limitPrefix + reason}) },
	})
	if err != nil {
		log.Fatal(err)
	}
	test := s.testFor(&sim.job.Plan)
	test.Network, test.Log, test.Progress = cluster.Hosts, nil, nil
	res, err := attack.Execute(extension.With(context.Background(), extension.Extension{
		Machines: sim.World, Setup: s.server.Setup, Dir: dir, Configure: sim.configure,
	}), test)
	o := new(outcome)
	if sim.system != nil {
		o.Problem = limitBehind(sim.system.Exits())
	}
	switch {
	case o.Problem != "":
	case err != nil:
		o.Problem = err.Error()
	default:
		o.Verdict, o.Fingerprints, o.Details = res.Verdict.Outcome, search.Fingerprints(&res.Verdict), res.Details()
		o.Operations, o.Evidence = res.OK, res.Verdict.Evidence
		o.Cause = causeOf(o.Fingerprints, sim.system.Exits())
	}
	sim.finish(o)
}

// main runs one start of a node. Each start gets another name for the same directory.
func (sim *simulation) main(boot cluster.Boot, start int) {
	dir := fmt.Sprintf("%s@%d.%d", cluster.MachineDir, boot.ID, start)
	sim.session.server.Main(sim.session.parseNode(boot.Commands[0], dir))
}

func (sim *simulation) configure(cfg *engine.Config) {
	sim.session.configure(cfg)
	if cfg.Faults.Drawn {
		cfg.Faults.Optional = nemesis.Kinds() // The search requires their effects of all seeds together.
	}
	sim.system = cfg.System
	cfg.Simulation, cfg.Replay = sim, sim.job.Replay
	cfg.SaveScript = nil // The plan takes its place.
	cfg.ExitHints = map[string]string{"exit status 0": "Server.Main must not return while the node serves"}
}

// Calm implements engine.Simulation.
func (sim *simulation) Calm() time.Duration { return plan.Calm }

// InRealTime implements engine.Simulation. The nodes still run at that point, so it also saves
// their stacks, which explain a deadlock.
func (sim *simulation) InRealTime(f func()) {
	sim.World.InRealTime(func() {
		sim.checking.Store(true)
		defer sim.checking.Store(false)
		if sim.job.Dir != "" {
			_ = os.WriteFile(filepath.Join(sim.job.Dir, "goroutines.txt"), sim.Goroutines(), 0o644) // The report fails too.
		}
		f()
	})
}

// Describe implements engine.Simulation.
func (sim *simulation) Describe() (sections []report.Section, wanted bool) {
	o := new(outcome)
	sim.complete(o)
	return describeRun(&sim.job, o), sim.job.Dir != ""
}

// complete adds what the kernel knows to an outcome.
func (sim *simulation) complete(o *outcome) {
	if sim.hash == "" {
		sim.hash = fmt.Sprintf("%016x", schedule.Hash()^sim.Hash())
	}
	found := sim.Findings()
	o.Hash, o.Course, o.Simulated, o.Unsupported = sim.hash, sim.Course(), sim.Elapsed(), found.Unsupported
	for _, function := range slices.Sorted(maps.Keys(found.Shared)) {
		if isOwnCode(function, sim.job.Modules) {
			o.Shared = append(o.Shared, found.Shared[function])
		}
	}
}

// finish ends the process from within the bubble, since the goroutines of dead nodes never end.
func (sim *simulation) finish(o *outcome) {
	sim.complete(o)
	sim.World.InRealTime(func() { sim.exit(o) })
}

func (sim *simulation) exit(o *outcome) {
	if err := writeJSON(filepath.Join(sim.scratch, outcomeFile), o); err != nil {
		log.Fatal(err)
	}
	syscall.Exit(0)
}

// watchForHanging counts the seconds of virtual time, and ends the run if it lasts far longer than
// all its waits together.
func (sim *simulation) watchForHanging() {
	test := &sim.session.test
	limit := 10*(test.For+max(test.Ready, time.Minute)+test.Patience+test.Workload.Settle) + test.Recovery + 10*time.Minute
	for range time.Tick(time.Second) {
		if time.Duration(sim.pulses.Add(1))*time.Second > limit {
			sim.finish(&outcome{Problem: fmt.Sprintf("the run has not ended after %v of virtual time. "+
				"Make sure that the driver's methods and Server.Setup return when their context ends", limit)})
		}
	}
}

// watchForSpinning ends the process if a goroutine computes forever. It runs in real time.
func (sim *simulation) watchForSpinning() {
	var pulses int64
	var since time.Duration
	for range time.Tick(time.Second) {
		var usage syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It cannot fail with these arguments.
		used := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		if now := sim.pulses.Load(); now != pulses || sim.checking.Load() {
			pulses, since = now, used
		}
		if used-since > maxSpin {
			stacks := make([]byte, 16<<20)
			sim.exit(&outcome{Problem: describeSpinning(stacks[:runtime.Stack(stacks, true)])})
		}
	}
}
