package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// System is a cluster under attack.
type System interface {
	// Begin starts all nodes, and does whatever must precede the first operation. Any goroutine may
	// call log until Close returns, to add a line to the log of the run.
	Begin(ctx context.Context, log func(line string)) error
	// Target returns what the faults are applied to. The engine sets its Clients.
	Target() nemesis.Target
	// Env returns the environment of a client, which is numbered from 1. The engine sets its
	// Client and Workload.
	Env(client int) driver.Env
	// Exits returns the nodes that have ended by themselves so far.
	Exits() []process.Exit
	// Output returns the last lines that a node has printed.
	Output(id uint64) string
	// Observed returns the system's own evidence and findings, such as counts of messages. It is
	// called once, after the final reads.
	Observed() verdict.Case
	// Close ends all processes. It removes the data of the nodes unless keep is set.
	Close(keep bool) error
}

// Servers is a System of real servers, whose crashes are followed in detail. Its clients wait while
// no node runs, and must be able to write after the faults.
type Servers interface {
	System
	// Served takes note that a client of a node has completed an operation that began at a time.
	Served(id uint64, began time.Time)
	// Serving returns the nodes that have served since their last start.
	Serving() []uint64
	// Visited reports whether a node has accepted a client's connection since its last start.
	Visited(id uint64) bool
	// DescribeCrashes describes the crashes of some nodes that are most likely to have done harm
	// between two times. Its times count from origin.
	DescribeCrashes(nodes []int, origin, from, to time.Time) []string
	// OutputBetween returns the last lines that a node has printed between two times.
	OutputBetween(id uint64, from, to time.Time) string
	// Coverage says what the run has tested, given the number of acknowledged writes.
	Coverage(writes int) Coverage
	// Reach says what the nodes could not reach of each other. It needs the nodes running.
	Reach() Reach
}

// Reach describes the gaps in the network between the nodes.
type Reach struct {
	// Gaps names the nodes without traffic and the ports that no other node can reach, or is "".
	Gaps string
	// KeptApart is set if there are both.
	KeptApart bool
}

// FirstStart crashes a node while it sets up its empty data directory.
type FirstStart interface {
	// CrashFirstStart starts the nodes, ahead of System.Begin, and reports whether one has crashed.
	CrashFirstStart(ctx context.Context, log func(line string)) (crashed bool, err error)
	// StartOver ends the nodes and removes their data, so that System.Begin starts a new cluster.
	StartOver() error
}

// Simulation is the virtual time in which a run takes place.
type Simulation interface {
	nemesis.Witness
	// Calm returns the time before which the simulation adds no disturbances of its own.
	Calm() time.Duration
	// InRealTime calls f while virtual time stands still.
	InRealTime(f func())
	// Describe returns what the report says about the simulation, and false if no report is wanted.
	Describe() (sections []report.Section, wanted bool)
}

// Coverage is what a run has tested, and what it has not.
type Coverage struct {
	// Case has the counters, and the requirements that make a run with too little inconclusive.
	Case verdict.Case
	// Facts are shown with every verdict. Details are only in the report.
	Facts   []report.Fact
	Details []report.Section
}

// Config describes a run.
type Config struct {
	// Name is the title of the report.
	Name string
	// Dir is the directory of the run, which exists.
	Dir      string
	System   System
	Driver   driver.Driver
	Workload workload.Workload
	// Faults also has the size of the cluster, the duration of the workload and the seed.
	Faults nemesis.Plan
	// FirstStart, if it is not nil, is called before the System begins.
	FirstStart FirstStart
	// Simulation is nil if the run takes place in real time.
	Simulation Simulation
	// Course is where the System records what happens to its nodes.
	Course *course.Course
	// Clients is the number of clients, and Rate the mean number of steps per second of all clients
	// together.
	Clients int
	Rate    float64
	// Load, if it is not nil, adds a steady load and the check of the recovery. It has its defaults
	// filled in.
	Load *recovery.Load
	// Timeout bounds each operation. Ready bounds the wait for the cluster to serve, both at the
	// start and after the faults.
	Timeout, Ready time.Duration
	// Recovery is the time between the end of the faults and the final reads.
	Recovery time.Duration
	// Settle is the time that the final reads may take in addition to Ready.
	Settle time.Duration
	// Digest, if it is not nil, has the meaning of driver.Digester for a node. Convergence is how
	// long replicas may differ without changing.
	Digest      func(ctx context.Context, id uint64) (shard, digest string, err error)
	Convergence time.Duration
	// StaleReads is set if the workload allows stale reads. The final reads then wait for the
	// replicas.
	StaleReads bool
	// SaveScript, if it is not nil, saves the faults that were injected in the given time.
	SaveScript func(script []nemesis.ScriptStep, lasted time.Duration) error
	// ExitHints has the likely cause for each status with which a node exits before it serves.
	ExitHints map[string]string
	// Settings and Replay are shown in the report.
	Settings []report.Section
	Replay   []report.Replay
	// Log receives a line for each event, and Progress the counts about once a second. Both may be
	// nil. They are never called concurrently.
	Log      func(line string)
	Progress func(Progress)
}

// CheckRange returns a *driver.SettingError unless the value of a setting is within its bounds.
func CheckRange[N int | float64 | time.Duration](setting string, n, least, most N) error {
	if n >= least && n <= most {
		return nil
	}
	return driver.Settingf(setting, "must be between %v and %v, got %v", least, most, n)
}

// maxSteps bounds the history, which is checked in memory. A transaction takes about 5 KB.
const maxSteps = 1_000_000

// CheckSize returns an error if a run would have more operations than a history can hold.
func CheckSize(rate float64, duration time.Duration) error {
	if steps := rate * duration.Seconds(); steps > maxSteps {
		return fmt.Errorf("%v at a rate of %v makes %.0f operations, and a history holds %d: lower the rate, or make several shorter runs",
			duration, rate, steps, maxSteps)
	}
	return nil
}

// Progress is the state of a run.
type Progress struct {
	// Phase is "starting", "running", "healing", "reading" or "checking".
	Phase string
	// Elapsed is the time since the workload began.
	Elapsed time.Duration
	// OK, Failed and Unknown count the completed operations by their outcomes.
	OK, Failed, Unknown int
}

// Result is how a run ended.
type Result struct {
	Verdict verdict.Verdict
	// Summary says what was checked, and Explanations describe the first violations.
	Summary      string
	Explanations []string
	// Coverage says how many crashes the run had, and what it did not try.
	Coverage []report.Fact
	// OK, Failed and Unknown count the operations by their outcomes.
	OK, Failed, Unknown int
	// Dir has the history, the report and the logs.
	Dir  string
	Seed uint64
	Took time.Duration
	// Recovery says whether and when the server recovered. It is nil if the test has no steady load.
	Recovery *recovery.Report
}
