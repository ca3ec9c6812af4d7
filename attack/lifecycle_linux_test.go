package attack_test

import (
	"context"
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
