package testsuite_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
	"github.com/holdfastdb/holdfast/testsuite/summary"
)

// fullInProcessSeeds is the number of seeds at the full size.
const fullInProcessSeeds = 24

// scenes are the counters of situations that the runs draw on purpose. Each occurs in several of
// any fullInProcessSeeds seeds.
var scenes = []string{
	"Store calls repeated on another node", "Store watch responses", "responses of Store compared with a model",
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
	"calls rightly allowed", "calls rightly denied", "keys checked for read permission", "front ends toured",
	"permissions withdrawn while a call relied on them", "lists of users restored", "CAs replaced",
	"Redis replies predicted", "keys of large Redis commands compared", "deletions of all keys", "invalid requests rejected",
	"increments confirmed by a node that was stopped", "metrics checked", "statuses checked", "nodes that released all memory",
	"nodes whose settings were checked", "data directories verified", "recoveries checked", "clusters recovered",
	"writes that had to survive a recovery", plan.CounterTriggered, "etcd responses checked", "etcd watches checked",
	"clusters at the highest feature level", "upgrades confirmed", "calls abandoned on open connections",
	"calls while permissions changed", "changes of health seen", "connections broken at a random byte",
	"connections that were slow to open", "connections timed out", "leaders seen", "log entries compared",
	"nodes that were ready after healing", "scheduled backups checked", "unsynced sectors and names lost",
	"etcd requests beyond the default limits",
	"etcd ranges that failed halfway", "etcd calls denied", "etcd watches that survived an outage",
	"interrupted etcd writes with an unknown outcome", "restored keys of keyspaces compared with the model",
	"keyspaces checked after a recovery", "shares of keyspaces filled", "range deletes that failed halfway",
	"etcd watches created during an outage", "applied writes that a stop interrupted",
	"keys of etcd snapshots checked", "etcd snapshots imported and exported",
	"writes on full disks checked", "quotas reached and left", "mistyped keyspaces refused",
	"logins of tenants", "calls of tenants allowed", "calls of tenants denied",
	"repeated calls of Lock that were canceled", "writes beside one full disk checked",
	"holders of etcd locks checked", "etcd locks acquired beside an abandoned call",
}

// inProcessSeeds returns the seeds of HOLDFAST_IN_PROCESS, which is a seed or a range like 1-500.
func inProcessSeeds(t *testing.T) (first, last uint64) {
	text := os.Getenv("HOLDFAST_IN_PROCESS")
	switch {
	case text != "":
	case race.Enabled:
		return 1, testsize.Pick[uint64](2, 4, 4)
	default:
		return 1, testsize.Pick[uint64](4, fullInProcessSeeds, 500)
	}
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, errFirst := strconv.ParseUint(from, 10, 63)
	last, errLast := strconv.ParseUint(to, 10, 63)
	require.True(t, errFirst == nil && errLast == nil && first <= last, "HOLDFAST_IN_PROCESS is %q, but must be like 7 or 1-500", text)
	return first, last
}

// Goal: real servers and clients, with gRPC, Redis and Pebble, keep their guarantees under random
// faults. Method: a range of seeds, each in a bubble of virtual time.
func TestChaosInProcess(t *testing.T) {
	t.Parallel()
	var (
		mu       sync.Mutex
		evidence verdict.Evidence
		outcomes = map[verdict.Outcome]int{}
		seeds    = map[uint64]map[string]bool{}
	)
	t.Cleanup(func() { // after the subtests
		fmt.Fprintf(t.Output(), "%d runs passed, and %d were inconclusive\n%s\n", outcomes[verdict.Pass], outcomes[verdict.Vacuous], summary.Evidence(&evidence))
		if outcomes[verdict.Vacuous] > outcomes[verdict.Pass]+3 {
			t.Error("most runs tested less than they were meant to")
		}
		if !t.Failed() && len(seeds) >= fullInProcessSeeds {
			for _, counter := range scenes {
				assert.Positive(t, evidence.Count(counter), "no run has counted %q", counter)
			}
		}
		if !t.Failed() && hasFullSeeds(seeds) {
			for _, counter := range checks {
				assert.Positive(t, evidence.Count(counter), "no run has counted %q", counter)
			}
			requireAllCallsExercised(t, seeds)
		}
	})
	for seed, last := inProcessSeeds(t); seed <= last; seed++ {
		t.Run(fmt.Sprintf("seed-%d", seed), func(t *testing.T) {
			t.Parallel()
			r := inprocess.Execute(t, inprocess.Draw(seed), inprocess.Options{})
			if o := r.Verdict.Outcome; o == verdict.Pass || o == verdict.Vacuous {
				fmt.Fprintln(t.Output(), summary.Run(r.Plan, &r.Verdict, r.Took))
			} else {
				explainInProcess(t, r)
			}
			mu.Lock()
			defer mu.Unlock()
			evidence.Merge(&r.Verdict.Evidence)
			outcomes[r.Verdict.Outcome]++
			seeds[seed] = r.Calls
		})
	}
}

func hasFullSeeds(seeds map[uint64]map[string]bool) bool {
	for seed := range uint64(fullInProcessSeeds) {
		if seeds[seed+1] == nil {
			return false
		}
	}
	return true
}

// requireAllCallsExercised fails for each gRPC method, Redis command and call of etcd's API that
// has succeeded in none of the runs. seeds has Result.Calls for each seed.
func requireAllCallsExercised(t *testing.T, seeds map[uint64]map[string]bool) {
	succeeded := map[string]bool{}
	for _, file := range []protoreflect.FileDescriptor{kvpb.File_kv_kvpb_kvpb_proto, storepb.File_kv_kvpb_storepb_holdfast_proto} {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := 0; j < service.Methods().Len() && service.Name() != "Peer"; j++ { // only nodes call Peer
				succeeded[fmt.Sprintf("/%s/%s", service.FullName(), service.Methods().Get(j).Name())] = false
			}
		}
	}
	for _, m := range []etcdtest.Method{
		etcdtest.Range, etcdtest.Put, etcdtest.DeleteRange, etcdtest.Txn, etcdtest.Compact, etcdtest.Watch, etcdtest.Snapshot,
		etcdtest.Grant, etcdtest.Revoke, etcdtest.KeepAlive, etcdtest.TimeToLive, etcdtest.Leases, etcdtest.RangeStream,
		etcdtest.MemberList, etcdtest.Status, etcdtest.Alarm, etcdtest.Defragment, etcdtest.AuthStatus, etcdtest.Authenticate,
		etcdtest.Lock, etcdtest.Unlock, etcdtest.Campaign, etcdtest.Proclaim, etcdtest.Leader, etcdtest.Observe, etcdtest.Resign,
	} {
		succeeded["etcd "+m.Name] = false
	}
	for _, calls := range seeds {
		for name, ok := range calls {
			succeeded[name] = succeeded[name] || ok
		}
	}
	require.Contains(t, succeeded, "Redis COMMAND", "no run has listed the Redis commands")
	maps.DeleteFunc(succeeded, func(_ string, ok bool) bool { return ok })
	require.Empty(t, slices.Sorted(maps.Keys(succeeded)), "no run has exercised these calls: add them to a workload or an activity")
}

// explainInProcess saves a failed run, and prints what is needed to look at it.
func explainInProcess(t *testing.T, r *inprocess.Result) {
	dir := filepath.Join(os.TempDir(), "holdfast-runs", fmt.Sprintf("in-process-seed-%d", r.Plan.Seed))
	repeat := fmt.Sprintf("HOLDFAST_IN_PROCESS=%d go test ./testsuite -run TestChaosInProcess -count 20 -failfast", r.Plan.Seed)
	t.Errorf("%s\n%s\nrepeat it: %s\nreport: %s\nlogs: %s", summary.Run(r.Plan, &r.Verdict, r.Took), strings.Join(r.Verdict.Reasons, "\n"),
		repeat, filepath.Join(dir, run.ReportFile), filepath.Join(dir, "nodes.log"))
	require.NoError(t, r.Save(dir, repeat))
}
