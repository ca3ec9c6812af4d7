package inprocess

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// The oracles of this package, which also uses some of package oracle. Those that the simulation
// has too have the same names there.
const (
	// OracleCrash and OracleNodeFailure require that nodes do not panic, stop without cause, or
	// fail to start.
	OracleCrash       = "crash"
	OracleNodeFailure = "node-failure"
	// OracleShutdown requires that nodes and clients stop in time, and release everything.
	OracleShutdown = "shutdown"
	// OracleDeadlock requires that no goroutine waits for a mutex whose holder waits for something
	// else, such as the network, a timer or another mutex.
	OracleDeadlock = "deadlock"
)

// Run is a run in progress. Activities use it to reach the cluster and to report what they find.
// Its methods may be called from any goroutine of the run.
type Run struct {
	scenario.Record

	Plan    *plan.Plan
	Variant Variant
	Net     *memnet.Network
	// Cluster is the cluster of the plan.
	Cluster *Cluster
	// Clients are the machines of the plan's clients, with client i at index i-1. Their
	// certificates have the role user and the names of ClientName. If the run restores a backup,
	// client 1 has the role operator.
	Clients []*Client
	// Operator is a machine without network faults, with an operator's certificate.
	Operator *Client
	// Histories has the keyspaces whose clients have finished.
	Histories []KeyspaceHistory
	// Backup is one that the clients have taken, or nil. It is set when they are closed.
	Backup *clients.Backup

	// restore is the backup to restore at the beginning, or nil.
	restore *clients.Backup
	began   time.Time
	journal journal
	// abort ends the run early, after a violation.
	abort context.CancelFunc
	// processes counts the servers whose goroutines have not ended.
	processes, clientMachines atomic.Int64
	// upgraded is set once the highest feature level is in effect on the whole cluster.
	upgraded atomic.Bool
	// logs has the entries that Cluster has applied.
	logs *clients.Logs

	mu       sync.Mutex
	clusters []*Cluster
	course   *events.Log
	tempDirs []string
	calls    map[string]bool
}

// ClientName returns the name in the certificate of one of the plan's clients.
func ClientName(number int) string { return fmt.Sprintf("client-%d", number) }

// Now returns the current time of the plan. It is negative during the warm-up.
func (r *Run) Now() time.Duration { return time.Since(r.began) }

// Stream returns a random stream that depends only on the seed and the name.
func (r *Run) Stream(name string) *rand.Rand { return netsim.NewStream(r.Plan.Seed, "inprocess/"+name) }

// Logf adds a line to Result.Log.
func (r *Run) Logf(format string, args ...any) { r.journal.add(fmt.Sprintf(format, args...)) }

// HasLogged reports whether one of the newest lines of Result.Log contains a text.
func (r *Run) HasLogged(text string) bool { return strings.Contains(r.journal.String(), text) }

// BeginsWithRestore reports whether the cluster starts from the backup of an earlier one.
func (r *Run) BeginsWithRestore() bool { return r.restore != nil }

// Upgraded reports whether the highest feature level is in effect on the whole cluster.
func (r *Run) Upgraded() bool { return r.upgraded.Load() }

// HasProcesses reports whether the goroutines of some server have not ended.
func (r *Run) HasProcesses() bool { return r.processes.Load() > 0 }

// Report records a violation, unless its fingerprint is known, and ends the run soon.
func (r *Run) Report(v *verdict.Violation) {
	v.At = int64(max(r.Now(), 0))
	r.Logf("VIOLATION %v", v)
	r.Violate(v)
	r.abort()
}

// TempDir returns a new directory on the real disk, which is removed after the run.
func (r *Run) TempDir() string {
	dir, err := os.MkdirTemp("", "holdfast-inprocess-")
	if err != nil {
		panic(fmt.Sprintf("inprocess: %v", err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tempDirs = append(r.tempDirs, dir)
	return dir
}

// RecoveryBound returns the virtual time within which a healed cluster must serve its clients. It
// is the simulation's bound, plus the time in which dead connections are noticed.
func (r *Run) RecoveryBound() time.Duration {
	p := r.Plan
	bound := 30*time.Second + 40*p.Settings.ElectionTimeout + 4*p.Settings.OperationTimeout
	if p.Sharded() {
		bound += 2 * p.Sharding.ExpectFor
	}
	for w := range plan.Workloads[plan.RecoveryExtender] {
		bound += w.RecoveryTime(p)
	}
	return bound + catchUpTime(p)
}

// catchUpTime returns the time in which a new replica gets a typical log. It matters if the plan
// allows only a few entries for each round trip, because writes then pause for the replica
// (FLOW-6).
func catchUpTime(p *plan.Plan) time.Duration {
	const logEntries, entryBytes = 2000, 100
	perRoundTrip := p.Settings.MaxInflightAppends * max(1, p.Settings.MaxAppendBytes/entryBytes)
	roundTrip := 2*(p.Network.DelayBase+p.Network.DelayJitter) + p.Disk.FsyncBase + p.Disk.FsyncJitter
	return time.Duration(logEntries/max(1, perRoundTrip)) * roundTrip
}

// event records an event, with a timestamp like those of the history.
func (r *Run) event(e events.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.At = time.Now().UnixNano()
	r.course.Add(e)
}
