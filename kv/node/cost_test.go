package node

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// costedOperations is how often a workload repeats its operation.
const costedOperations = 256

// A workload repeats an operation on a cluster of three nodes. budget is the number of statements
// that the nodes may execute for it, together. Each release sets it 3 % above the count. In between
// it is lowered after an improvement, and is only raised for work that the operation itself needs,
// never for a feature that it does not use.
var workloads = []struct {
	name   string
	budget int
	run    func(*costRig)
}{
	{"idle turn", 166, func(c *costRig) {
		for range costedOperations {
			c.leader.turn()
		}
	}},
	{"single put", 10072, func(c *costRig) { c.repeat(1, c.put) }},
	{"put among 64", 2252, func(c *costRig) { c.repeat(64, c.put) }},
	{"single get", 2964, func(c *costRig) { c.repeat(1, c.get) }},
	{"get among 64", 372, func(c *costRig) { c.repeat(64, c.get) }},
}

// costRig is a cluster in which one client uses one partition.
type costRig struct {
	*trio
	t            *testing.T
	key          string
	session, seq uint64
	acked        uint64
}

func (c *costRig) put() *kvpb.Request {
	c.seq++
	req := putting(c.key, strings.Repeat("v", 256))
	req.Session, req.Seq, req.Acked = c.session, c.seq, c.acked
	return req
}

func (c *costRig) get() *kvpb.Request { return reading(c.key) }

// repeat completes costedOperations requests, a batch at a time. No time passes.
func (c *costRig) repeat(batch int, next func() *kvpb.Request) {
	for range costedOperations / batch {
		var requests []*kvpb.Request
		for range batch {
			requests = append(requests, next())
		}
		c.complete(requests...)
	}
}

// complete passes requests to the leader in one turn, and returns the response to the last one.
func (c *costRig) complete(requests ...*kvpb.Request) *kvpb.Response {
	var calls []*call
	for _, req := range requests {
		req.Partition = c.led[0]
		calls = append(calls, c.leader.call(req))
	}
	c.leader.settle()
	c.deliver()
	requireCodes(c.t, kvpb.Code_OK, calls)
	c.acked = c.seq
	return calls[len(calls)-1].responses[0]
}

// workloadVariable names the workload that a process with coverage counters is to run.
const workloadVariable = "HOLDFAST_TEST_WORKLOAD"

// runWorkload starts a cluster, and runs the workload with that name if there is one.
func runWorkload(t *testing.T, name string) {
	c := &costRig{trio: newTrio(t).warm(), t: t}
	c.key = c.leader.keyOf(c.led[0])
	c.session = c.complete(&kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION}).Session
	c.complete(c.put())
	c.repeat(64, c.get) // until the window for reads has room for a whole batch
	for _, w := range workloads {
		if w.name == name {
			w.run(c)
		}
	}
	c.pass(50 * time.Millisecond) // the followers apply their entries
}

// Goal: the work for a put, a get and a turn does not grow unnoticed. Method: build this test with
// coverage counters, and count the statements that each workload adds to a run without one.
func TestOperationsStayWithinTheirBudgets(t *testing.T) {
	testsize.Require(t, testsize.Full)
	if name := os.Getenv(workloadVariable); name != "" {
		runWorkload(t, name)
		return
	}
	race.SkipSequential(t)
	program := filepath.Join(t.TempDir(), "counted")
	out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-covermode=count",
		"-coverpkg=../...,../../raft/...,../../hashing/...", "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	setup := countStatements(t, program, "none")
	for _, w := range workloads {
		files, total := countStatements(t, program, w.name), 0
		for file := range files {
			files[file] -= setup[file]
			total += files[file]
		}
		each := total / costedOperations
		t.Logf("%s: %d statements", w.name, each)
		if each > w.budget {
			t.Errorf("%s takes %d statements, and its budget is %d. Most are in:\n%s", w.name, each, w.budget, costliest(files))
		} else if each < w.budget*9/10 {
			t.Errorf("%s takes only %d statements: lower its budget from %d to %d", w.name, each, w.budget, each*103/100)
		}
	}
}

// countStatements runs a workload, and returns the number of statements executed in each file of
// production code.
func countStatements(t *testing.T, program, workload string) map[string]int {
	profile := filepath.Join(t.TempDir(), "profile")
	cmd := exec.CommandContext(t.Context(), program, "-test.run=^"+t.Name()+"$", "-test.coverprofile="+profile)
	cmd.Env = append(os.Environ(), workloadVariable+"="+workload)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	text, err := os.ReadFile(profile)
	require.NoError(t, err)
	files := map[string]int{}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		file, block, _ := strings.Cut(line, ":")
		var position string
		var statements, count int
		_, err := fmt.Sscan(block, &position, &statements, &count)
		require.NoError(t, err, line)
		if !strings.Contains(file, "/kv/storage/memory/") { // only tests use that engine
			files[file] += statements * count
		}
	}
	return files
}

// costliest lists the files that execute the most statements for one operation.
func costliest(files map[string]int) string {
	var list strings.Builder
	names := slices.SortedFunc(maps.Keys(files), func(a, b string) int { return cmp.Compare(files[b], files[a]) })
	for _, name := range names[:20] {
		fmt.Fprintf(&list, "%6d %s\n", files[name]/costedOperations, name)
	}
	return list.String()
}
