package attack

import (
	"os"
	"path/filepath"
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

// The table covers each flag and each kind of value in Maelstrom's tutorial and the Gossip Glomers.
func TestMaelstromCommandsKeepTheirMeaning(t *testing.T) {
	bin, err := os.Executable()
	require.NoError(t, err)
	nodesFile := filepath.Join(t.TempDir(), "nodes")
	require.NoError(t, os.WriteFile(nodesFile, []byte("a\nb\n"), 0o644))
	type options = maelstrom.Options
	// base returns the options of a run with one client per node. With the count 0, the nodes have
	// their default names.
	base := func(workload string, count, seconds int, rate float64) options {
		o := maelstrom.Defaults()
		o.Nodes = maelstrom.Names{"n0", "n1", "n2", "n3", "n4"}
		if count > 0 {
			o.Nodes, err = maelstrom.Numbered(count)
			require.NoError(t, err)
		}
		o.Workload, o.Bin, o.Clients, o.TimeLimit, o.Rate, o.Args = workload, bin, len(o.Nodes), time.Duration(seconds)*time.Second, rate, []string{}
		return o
	}
	partition := []string{"partition"}
	for _, c := range []struct {
		line   string
		want   options
		change func(*options)
	}{
		// The tutorial.
		{"-w echo --time-limit 5", base("echo", 0, 5, 5), nil},
		{"-w echo --nodes n1 --time-limit 10 --log-stderr", base("echo", 1, 10, 5), func(o *options) { o.Nodes[0], o.LogStderr = "n1", true }},
		{"-w broadcast --time-limit 5 --rate 10", base("broadcast", 0, 5, 10), nil},
		{
			"-w broadcast --time-limit 20 --rate 100 --node-count 25 --topology line --latency 10", base("broadcast", 25, 20, 100),
			func(o *options) { o.Topology, o.Latency = "line", 10*time.Millisecond },
		},
		{
			"-w broadcast --time-limit 20 --rate 100 --node-count 25 --topology grid --latency 100 --latency-dist exponential",
			base("broadcast", 25, 20, 100), func(o *options) { o.Latency, o.LatencyDist = 100*time.Millisecond, "exponential" },
		},
		{
			"-w broadcast --time-limit 20 --rate 100 --node-count 25 --topology total", base("broadcast", 25, 20, 100),
			func(o *options) { o.Topology = "total" },
		},
		{
			"-w broadcast --time-limit 20 --topology tree4 --nemesis partition", base("broadcast", 0, 20, 5),
			func(o *options) { o.Topology, o.Nemesis = "tree4", partition },
		},
		{"-w g-set", base("g-set", 0, 60, 5), nil},
		{"-w pn-counter --time-limit 30 --rate 10 --nemesis partition", base("pn-counter", 0, 30, 10), func(o *options) { o.Nemesis = partition }},
		{
			"-w txn-list-append --time-limit 30 --node-count 1 --concurrency 10n --rate 100", base("txn-list-append", 1, 30, 100),
			func(o *options) { o.Clients = 10 },
		},
		{
			"-w txn-list-append --time-limit 10 --node-count 2 --rate 100 --consistency-models serializable", base("txn-list-append", 2, 10, 100),
			func(o *options) { o.ConsistencyModels = []string{"serializable"} },
		},
		{
			"-w lin-kv --time-limit 10 --node-count 3 --concurrency 2n --rate 0 --log-stderr", base("lin-kv", 3, 10, 0),
			func(o *options) { o.Clients, o.LogStderr = 6, true },
		},
		{
			"-w lin-kv --time-limit 60 --node-count 3 --concurrency 10n --rate 100 --nemesis partition --nemesis-interval 3 --test-count 5",
			base("lin-kv", 3, 60, 100), func(o *options) { o.Clients, o.Nemesis, o.NemesisInterval = 30, partition, 3*time.Second },
		},

		// The Gossip Glomers.
		{"-w echo --node-count 1 --time-limit 10", base("echo", 1, 10, 5), nil},
		{
			"-w unique-ids --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition", base("unique-ids", 3, 30, 1000),
			func(o *options) { o.Availability, o.Nemesis = 1, partition },
		},
		{
			"-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100", base("broadcast", 25, 20, 100),
			func(o *options) { o.Latency = 100 * time.Millisecond },
		},
		{
			"-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition", base("g-counter", 3, 20, 100),
			func(o *options) { o.Nemesis = partition },
		},
		{"-w kafka --node-count 2 --concurrency 2n --time-limit 20 --rate 1000", base("kafka", 2, 20, 1000), func(o *options) { o.Clients = 4 }},
		{
			"-w txn-rw-register --node-count 1 --time-limit 20 --rate 1000 --concurrency 2n --consistency-models read-uncommitted --availability total",
			base("txn-rw-register", 1, 20, 1000),
			func(o *options) { o.Clients, o.ConsistencyModels, o.Availability = 2, []string{"read-uncommitted"}, 1 },
		},
		{
			"-w txn-rw-register --node-count 2 --time-limit 20 --rate 1000 --consistency-models read-committed --nemesis partition",
			base("txn-rw-register", 2, 20, 1000), func(o *options) { o.ConsistencyModels, o.Nemesis = []string{"read-committed"}, partition },
		},

		// The other flags of `maelstrom test`.
		{"--log-net-send --log-net-recv", base("lin-kv", 0, 60, 5), func(o *options) { o.LogSend, o.LogReceive = true, true }},
		{
			"--key-count 1 --max-txn-length 2 --max-writes-per-key 3", base("lin-kv", 0, 60, 5),
			func(o *options) { o.Keys, o.MaxTxnLength, o.WritesPerKey = 1, 2, 3 },
		},
		{"--nodes a,b,c --node-count 2", base("lin-kv", 2, 60, 5), nil},
		{
			"-n e --node f --nodes c,d --nodes-file FILE --concurrency 2n", base("lin-kv", 0, 60, 5),
			func(o *options) { o.Nodes, o.Clients = maelstrom.Names{"a", "b", "c", "d", "e", "f"}, 12 },
		},
		{"--no-ssh --username u --password p --ssh-private-key k --strict-host-key-checking", base("lin-kv", 0, 60, 5), nil},
		{"a --rate 0.5 b -- --c", base("lin-kv", 0, 60, 0.5), func(o *options) { o.Args = []string{"a", "b", "--c"} }},
	} {
		o, command := maelstromFlags{Options: maelstrom.Defaults()}, &cobra.Command{}
		o.register(command)
		words := append([]string{"test", "--bin", bin}, strings.Fields(c.line)...)
		if i := slices.Index(words, "FILE"); i >= 0 {
			words[i] = nodesFile
		}
		require.NoError(t, command.ParseFlags(words), c.line)
		require.NoError(t, o.resolve(command, command.Flags().Args()), c.line)
		if c.change != nil {
			c.change(&c.want)
		}
		require.Equal(t, c.want, o.Options, c.line)
	}
}

func TestMaelstromMistakesAreUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"test":                         "--bin: name the program",
		"test --node-count 0":          "--node-count: must be between",
		"test --nodes a,a":             "a is named twice",
		"test --nodes c1":              "the name of a client or a service",
		"test -n lin-kv":               "the name of a client or a service",
		"test -n ../n1":                "not a valid name",
		"test --nodes-file absent":     "--nodes-file: ",
		"test --rate -1":               "--rate: must be between",
		"test –-nemesis partition":     "write --nemesis with two hyphens",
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
