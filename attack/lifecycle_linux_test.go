package attack_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/exec"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

func TestTheLifeCycleOfANode(t *testing.T) {
	t.Parallel()
	test := setServer(t, "none")
	test.Here, test.Faults, test.Exits = t.TempDir(), nil, []string{"no quorum"}
	server := test.Start[0]
	// The first start ends as expected. The shell outlives the server only if SIGTERM spares it.
	test.Start = []string{`echo {once "first"}{again "later"} >>{here}/starts; {once "echo no quorum; exit 3;"} ` + server + "; echo stopped >>{here}/starts"}
	test.Script = []attack.Step{
		{Fault: attack.Fault{Kind: "stop", For: time.Millisecond, Start: "echo upgraded >>{here}/starts; " + server, After: "echo after >>starts"}, At: time.Second},
	}
	res := conclusive(t, test, verdict.Pass, "")
	starts, err := os.ReadFile(filepath.Join(test.Here, "starts"))
	require.NoError(t, err)
	require.True(t, strings.HasSuffix(string(starts), "first\nlater\nstopped\nafter\nupgraded\n"), string(starts))
	require.FileExists(t, filepath.Join(res.Dir, attack.ScriptFile))
}

// countedAction counts its calls.
type countedAction struct{ done, undone atomic.Int64 }

func (a *countedAction) Do(_ context.Context, env driver.Env) error {
	a.done.Add(int64(env.Node.ID))
	return nil
}

func (a *countedAction) Undo(context.Context, driver.Env) error {
	a.undone.Add(1)
	return nil
}

func TestAGoTestBringsItsOwnWorkloadAndFault(t *testing.T) {
	t.Parallel()
	test, action, read := setServer(t, "none"), &countedAction{}, driver.Op{Kind: "list", Key: "k"}
	test.Faults, test.Script = nil, []attack.Step{{Fault: attack.Fault{Kind: "command", Action: action, For: time.Millisecond}}}
	test.Workload = workload.Options{Name: "unique", Custom: &workload.Custom{
		Probe: read, Final: []driver.Op{read},
		Next: func(int, *rand.Rand) driver.Op { return driver.Op{Kind: "add", Key: "k", Value: "1", Writes: true} },
		Check: func(history []workload.Entry) []workload.Finding {
			if last := history[len(history)-1]; len(last.Result.Values) > 1 {
				return []workload.Finding{{Aspect: "duplicate", Message: "an element is there twice", Entries: []workload.Entry{last}}}
			}
			return nil
		},
	}}
	res := conclusive(t, test, verdict.Violated, "an element is there twice")
	require.Equal(t, "unique/duplicate", res.Verdict.Violations[0].Fingerprint)
	require.Positive(t, action.done.Load())
	require.Equal(t, action.done.Load(), action.undone.Load())
}

func TestTheRunContinuesAfterACrashInTheFirstStartIsFound(t *testing.T) {
	t.Parallel()
	test := setServer(t, "writes-its-id-in-place")
	test.Faults = []attack.Fault{{Kind: "kill"}}
	res := conclusive(t, test, verdict.Violated, "after a crash in its first start")
	require.Len(t, res.Verdict.Violations, 1)
	require.Equal(t, "process/first-start", res.Verdict.Violations[0].Fingerprint)
	require.Regexp(t, `looks fatal: .*the node ID is damaged.*\nIn its first start, node 1 was killed at`, res.Details()[0])
	require.Positive(t, res.OK)
	script, err := os.ReadFile(filepath.Join(res.Dir, attack.ScriptFile))
	require.NoError(t, err)
	require.Contains(t, string(script), "crash-first-start: true")

	test.CrashFirstStart = new(false)
	require.Contains(t, fmt.Sprint(conclusive(t, test, verdict.Pass, "").Coverage), "a crash in the first start (`crash-first-start: true`)")
}

func TestAFirstStartIsNotBlamedForAMistakeInTheCommand(t *testing.T) {
	t.Parallel()
	test := setServer(t, "none")
	test.Start = []string{"echo > a; echo > b; echo unknown flag {client}; exit 2"}
	_, err := attack.Execute(t.Context(), test)
	if errors.Is(err, attack.ErrUnavailable) {
		t.Skip(err)
	}
	require.ErrorContains(t, err, "node 1 exited before it served (exit status 2)")
}

// ROLLBACK-10
func TestWriteBackLooksPastAFileThatIsNeverSynced(t *testing.T) {
	t.Parallel()
	test := setServer(t, "never-syncs-its-id")
	test.CrashFirstStart = new(false)
	res := conclusive(t, test, verdict.Violated, "To look past this, set `writeback: 30s`")
	require.Regexp(t, `looks fatal: .*node ID.*\n.*lost power.*\n- node-id has 0 bytes`, res.Details()[0])
	report, err := os.ReadFile(filepath.Join(res.Dir, "report.html"))
	require.NoError(t, err)
	require.Contains(t, string(report), "The log of node 1, which was under the power-loss")

	test.WriteBack = 30 * time.Second
	require.Contains(t, fmt.Sprint(conclusive(t, test, verdict.Pass, "").Coverage), "writeback: 30s")
	test.Start = setServer(t, "never-syncs").Start
	conclusive(t, test, verdict.Violated, "were lost")
}

// Commands and client programs reach a host by its name, on a port that is the same for all nodes.
func TestProgramsReachNodesThatAreHosts(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	require.NoError(t, err)
	test := setServer(t, "none")
	test.Ports = []string{"client=7000"}
	test.Start = []string{template.Quote(self) + " serve :7000 none"}
	test.Setup = []string{template.Quote(self) + " client {host}:7000 </dev/null"}
	test.Client = &exec.Driver{Command: template.Quote(self) + " client {client}"}
	test.Faults = []attack.Fault{{Kind: "delay", Delay: time.Millisecond}}
	conclusive(t, test, verdict.Pass, "")
}

func TestNodesThatCannotReachEachOtherAreNotBlamed(t *testing.T) {
	t.Parallel()
	test := setServer(t, "none")
	test.Nodes, test.Faults = 2, nil
	test.Start = append(test.Start, strings.Replace(test.Start[0], "{client}", "127.0.0.1:4369", 1))
	test.Start[1] = "mkdir peer && cd peer && " + test.Start[1]
	res := conclusive(t, test, verdict.Unknown, "ports 4369 on node 1, 4369 on node 2. If they need those, set `network: hosts`")
	require.Empty(t, res.Verdict.Violations)
}
