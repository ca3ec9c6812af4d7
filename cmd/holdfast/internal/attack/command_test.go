package attack

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

func runFile(t *testing.T, text string, flags ...string) (code int, out, talk string) {
	file := testnode.File(t, "server.yaml", text)
	return testnode.Execute(t.Context(), "", append([]string{file, "--dir", filepath.Dir(file)}, flags...), Command)
}

const neverStarts = "start: false {client}\nclient: redis\nworkload: set\nfaults: [kill]\n"

// ATTACKCMD-1
func TestMistakesAndFailuresHaveTheirOwnExitCodes(t *testing.T) {
	code, _, talk := runFile(t, neverStarts+"fro: 5s\n")
	require.Equal(t, exit.Usage, code)
	require.Contains(t, talk, `server.yaml:5: unknown setting "fro"`)

	code, _, _ = runFile(t, neverStarts)
	require.Equal(t, exit.Failure, code)
}

func TestADryRunPrintsTheScheduleOfItsSeed(t *testing.T) {
	code, first, talk := runFile(t, neverStarts, "--dry-run", "--seed", "7")
	require.Zero(t, code, talk)
	require.Contains(t, first, "kill")
	_, again, _ := runFile(t, neverStarts, "--dry-run", "--seed", "7")
	_, other, _ := runFile(t, neverStarts, "--dry-run", "--seed", "8")
	require.Equal(t, first, again)
	require.NotEqual(t, strings.TrimPrefix(first, "seed 7"), strings.TrimPrefix(other, "seed 8"))
}

// ATTACKCMD-1, ATTACKCMD-2, ATTACKCMD-3
func TestAVerdictIsPrintedAndSetsTheExitCode(t *testing.T) {
	codes := map[verdict.Outcome]int{verdict.Pass: 0, verdict.Violated: 10, verdict.Unknown: 11, verdict.Vacuous: 11}
	for outcome, code := range codes {
		res := &engine.Result{Verdict: verdict.Verdict{Outcome: outcome}, Explanations: []string{"read \x1b[2J"}, Seed: 7, Dir: "runs"}
		var out bytes.Buffer
		term := newTerminal(&style.Streams{Out: &out, Err: &bytes.Buffer{}})
		require.Equal(t, code, exit.Code(term.finish(res, nil)))
		require.Contains(t, out.String(), `read \x1b[2J`)

		out.Reset()
		term.json = true
		require.Equal(t, code, exit.Code(term.finish(res, nil)))
		var got struct {
			Outcome verdict.Outcome
			Seed    uint64
		}
		require.NoError(t, json.Unmarshal(out.Bytes(), &got))
		require.Equal(t, outcome, got.Outcome)
		require.Equal(t, res.Seed, got.Seed)
	}
}
