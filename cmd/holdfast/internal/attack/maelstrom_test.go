package attack

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/maelstrom"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

func runMaelstrom(t *testing.T, line string, more ...string) (code int, out, talk string) {
	return testnode.Execute(t.Context(), "", slices.Concat([]string{"maelstrom", "--dir", t.TempDir()}, strings.Fields(line), more), Command)
}

func TestMaelstromFlagsHaveMaelstromsUnits(t *testing.T) {
	o, c := maelstromFlags{Options: maelstrom.Defaults()}, &cobra.Command{}
	o.register(c)
	require.NoError(t, c.ParseFlags(strings.Fields("--time-limit 20 --latency 100 --nemesis-interval 0.5 --recovery 1m --nemesis partition,kill")))
	require.Equal(t, []time.Duration{20 * time.Second, 100 * time.Millisecond, time.Second / 2, time.Minute},
		[]time.Duration{o.TimeLimit, o.Latency, o.NemesisInterval, o.Recovery})
	require.Equal(t, []string{"partition", "kill"}, o.Nemesis)
	require.ErrorContains(t, c.ParseFlags([]string{"--time-limit", "NaN"}), "a number of seconds")
}

func TestMaelstromMistakesAreUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"test":                         "--workload: name a workload",
		"test -w lin_kv":               `"lin-kv"`,
		"-w echo --bin ./absent":       "--bin: cannot find the program",
		"-w echo --concurrency many":   "--concurrency: must be a number",
		"-w echo --availability whole": "--availability: must be total",
		"-w echo extra":                "after --",
		"serve":                        "report.html",
	} {
		code, _, talk := runMaelstrom(t, line)
		require.Equal(t, exit.Usage, code, line)
		require.Contains(t, talk, want, line)
	}
}

func TestMaelstromReportsAViolation(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("nodes cannot be started on Windows")
	}
	// This node answers every request with the same ID.
	const script = `type=init_ok
while read -r line; do
	id=${line#*\"msg_id\":}; src=${line#*\"src\":}
	echo "{\"src\":\"n0\",\"dest\":${src%%,*},\"body\":{\"in_reply_to\":${id%%,*},\"type\":\"$type\",\"id\":7}}"
	type=generate_ok
done`
	// On a busy machine, a short run may end before its second request.
	for limit := 100 * time.Millisecond; ; limit *= 2 {
		code, out, _ := runMaelstrom(t, "test -w unique-ids --bin /bin/sh --node-count 1 --concurrency 4n --rate 1000 --timeout 60 --time-limit",
			limit.String(), "--", "-c", script)
		if strings.Contains(out, "VIOLATION") || limit > 10*time.Second {
			require.Contains(t, out, "the ID 7 was generated twice")
			require.Equal(t, 10, code)
			return
		}
	}
}
