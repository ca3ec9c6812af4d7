package testsuite_test

import (
	"os"
	"testing"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
)

// scenes are the counters of situations that the runs draw on purpose. Each occurs in several of
// any fullInProcessSeeds seeds.
var scenes = []string{
	"Store calls repeated on another node", "Store watch responses", "responses predicted in dialogs under faults",
	"Store leases renewed", "Store leases revoked", "transactions with several keys of a Store lease",
	"keys and locks of ended Store leases looked for", "keys of closed leases looked for", "attacks on the records of leases and locks",
	"repeated calls of Lock that kept their token", "places in a queue compared after a repeated Lock", "calls of Lock that gave up",
	"TTLs compared after a restore", "locks of a backup acquired after its restore", "Store leases ended after a restore",
	"held locks acquired after a recovery", "watches ended by a node that was cut off", "interrupted writes with an unknown outcome",
	"model responses checked", "model keys expired", "TTLs compared after a rejected transaction",
	"concurrent etcd ranges checked", "etcd leases expired", "etcd renewals behind another on their stream",
	"etcd ranges of several pages that a write overtook", "etcd writes that were applied without a response",
}

// checks are the counters of activities that give up at an error, since faults may explain it. If
// one of them always gave up, it would find nothing. Each occurs in several of the first seeds.
var checks = []string{
	"calls rightly allowed", "calls rightly denied", "keys checked for read permission",
	"permissions withdrawn while a call relied on them", "lists of users restored", "CAs replaced",
	"invalid requests rejected",
	"increments confirmed by a node that was stopped", "metrics checked", "statuses checked", "nodes that released all memory",
	"nodes whose settings were checked", "data directories verified", "recoveries checked", "clusters recovered",
	"writes that had to survive a recovery", plan.CounterTriggered,
	"clusters at the highest feature level", "upgrades confirmed", "calls abandoned on open connections",
	"calls while permissions changed", "changes of health seen", "connections broken at a random byte",
	"connections that were slow to open", "connections timed out", "leaders seen", "log entries compared",
	"nodes that were ready after healing", "unsynced sectors and names lost",
	"etcd requests beyond the default limits", "range deletes acknowledged", "transactions with more than 128 writes",
	"etcd ranges that failed halfway", "etcd calls denied", "etcd watches that survived an outage",
	"interrupted etcd writes with an unknown outcome", "restored keys of keyspaces compared with the model",
	"keyspaces checked after a recovery", "shares of keyspaces filled", "range deletes that failed halfway",
	"etcd watches created during an outage", "applied writes that a stop interrupted",
	"keys of etcd snapshots checked", "etcd snapshots imported and exported",
	"mistyped keyspaces refused",
	"logins of keyspace users", "calls of keyspace users allowed", "calls of keyspace users denied",
	"repeated calls of Lock that were canceled", "writes beside one full disk checked", "digests compared", "scrubs completed",
	"lasting damage", "partitions that outlasted lasting faults",
	"holders of etcd locks checked", "etcd locks acquired beside an abandoned call",
}

// Goal: real servers and clients, with gRPC, Redis and Pebble, keep their guarantees under random
// faults. Method: a range of seeds, each in a bubble of virtual time.
func TestChaosInProcess(t *testing.T) {
	if os.Getenv("HOLDFAST_PART") == "dialogs" { // Saved reports have commands with this alias.
		TestChaosDialogs(t)
		return
	}
	introduce()
	t.Parallel()
	announce(t, "Running real servers and clients in one process, in virtual time.")
	runInProcess(t, false, summary.Header(), recordRun, func(runs *inProcessRuns) {
		runs.requireCounted(t, scenes)
		if runs.hasFirstSeeds() {
			runs.requireCounted(t, checks)
			runs.requireAllCallsExercised(t)
		}
	})
}
