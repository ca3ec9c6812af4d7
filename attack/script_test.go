package attack

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASavedScriptLoadsAsTheSameTest(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my test.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`
nodes: 3
faults: [{kind: command, run: &tool "ctl {client}: #1"}]
start: |
  # A comment of the shell.
  serve {client}
setup: *tool
client: redis
workload: set
`), 0o644))
	test, err := Load(file)
	require.NoError(t, err)
	test.Seed = 7
	want := test.withScript([]Step{
		{Fault: test.Faults[0], At: time.Second},
		{Fault: Fault{Kind: "partition", Nodes: "1", For: 1500 * time.Millisecond, Mode: "reset"}, At: 2 * time.Second, Bridge: 3},
		{Fault: Fault{Kind: "kill", Nodes: "leader"}, Wait: "rejoin", Until: "failover"},
		{Fault: Fault{Kind: "clock", Nodes: "2,3", Offset: -time.Minute}},
	}, time.Minute)
	saved := filepath.Join(t.TempDir(), ScriptFile)
	require.NoError(t, want.Save(saved))
	got, err := Load(saved)
	require.NoError(t, err)
	got.source, want.source = nil, nil
	require.Equal(t, want, *got)
}

// ATTACKFILE-1
func TestMistakesInScriptsAndCommands(t *testing.T) {
	const cluster = "nodes: 3\nstart: serve {client}\nclient: redis\nworkload: set\n"
	for setting, says := range map[string]string{
		"script: [kill, {kind: pause, wait: failvoer}]":    `script[1].wait: unknown event "failvoer"`,
		"script: [{kind: kill, wait: failover}]":           "needs a previous step",
		"script: [{kind: delay, until: failover}]":         "causes no failover",
		"script: [{kind: partition, nodes: 1, bridge: 1}]": "script[0].bridge",
		"script: [kill]\nfaults: [kill]":                   "either faults",
		"faults: [command]":                                "needs the setting run",
		"faults: [{kind: command, run: 'ctl {clinet}'}]":   "faults[0].run: unknown placeholder",
		"faults: [{kind: kill, undo: ctl}]":                "use before and after",
		"faults: [{kind: partition, mode: oneway}]":        `unknown mode "oneway"`,
		"faults: [{kind: corrupt, files: '['}]":            "is not a pattern",
		`setup: 'ctl {once "--new"}'`:                      "works only in start",
		"exits: ['']":                                      "would match every exit",
	} {
		_, err := parse("test.yaml", []byte(cluster+setting))
		require.ErrorContains(t, err, "test.yaml:5: ")
		require.ErrorContains(t, err, says)
	}
}
