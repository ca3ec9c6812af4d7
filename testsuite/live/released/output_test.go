package released

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

const releasedOutput = "testdata/output.txt"

var rewriteOutput = flag.Bool("rewrite-output", false, "add the output of the newest release in "+programVariable+" to "+releasedOutput)

// scripted are commands whose JSON scripts read; HISTORY stands for a file.
var scripted = []string{
	"status", "version", "get user/3", "get nothing", "put a 1", "put a 1 b 2", "cas a 2 --expect-value 1", "cas a 2 --expect-value 1",
	"erase b", "scan --limit 3", "config show", "cluster status", "cluster nodes", "cluster partitions", "cluster ring",
	"incr visits", "put t 1 --ttl 1h", "ttl t", "expire t 2h", "persist t", "delete t", "lease list", "keyspace list",
	"keyspace set k8s --quota 1GiB --history 1h",
	"bench --duration 1s --clients 2 --ops all --keys 5 --record HISTORY", "check history HISTORY",
}

// fields lists the places of a JSON value, each with its type.
func fields(place string, v any, add func(string)) {
	switch v := v.(type) {
	case map[string]any:
		for name, of := range v {
			fields(place+"."+name, of, add)
		}
	case []any:
		for _, of := range v {
			fields(place+"[]", of, add)
		}
	default:
		add(fmt.Sprintf("%s %T", place, v))
	}
}

// outputs is what the commands of today's program print as JSON, and what the nodes have as
// metrics, by their places and names.
func outputs(ctx context.Context, t *testing.T, c *live.Cluster, binary string, metrics []string) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	add := func(line string) { all[line] = true }
	file := filepath.Join(t.TempDir(), "h.jsonl")
	for _, command := range scripted {
		args := append(strings.Fields(strings.ReplaceAll(command, "HISTORY", file)), "--output", "json")
		if name := args[0]; name != "check" && name != "version" {
			args = append(args, "--endpoints", strings.Join(c.Addresses(), ","))
		}
		exit, err := live.Exec(ctx, "", binary, args...)
		require.NoError(t, err)
		add(fmt.Sprintf("%s: exit code %d", command, exit.Code))
		var v any
		require.NoError(t, json.Unmarshal([]byte(exit.Stdout), &v), "%s: %s", command, exit)
		fields(command+":", v, add)
	}
	// Some metrics are only on leaders, or on the node that drives the placement.
	for _, address := range metrics {
		scrape(t, address, add)
	}
	return all
}

func scrape(t *testing.T, address string, add func(string)) {
	answer, err := http.Get("http://" + address + "/metrics")
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if metric, ok := strings.CutPrefix(line, "# TYPE holdfast_"); ok {
			add("metric holdfast_" + strings.TrimSpace(metric))
		}
	}
}

// Goal: scripts and dashboards that read what released programs print keep working. Method: each
// field of the JSON of released commands, each exit code and each metric must be there; more is
// fine. Some fields are there only at times, as a leader's, so the commands are repeated until all
// were seen.
func TestReleasedOutputStays(t *testing.T) {
	binary := today(t)
	if *rewriteOutput {
		binary = releasedPrograms(t)[newestRelease]
	}
	t.Parallel()
	ctx := patience(t, 5*time.Minute)
	dir := t.TempDir()
	shardedSet.unpack(t, dir)
	c, err := live.NewCluster(live.ClusterConfig{Binary: binary, Dir: dir, Name: cluster, Nodes: 3, Partitions: shardedSet.partitions})
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	var metrics []string
	keyspaces := shardedSet.keyspacePorts(t, dir)
	for _, id := range c.Ids() {
		address := testport.Address(t)
		metrics = append(metrics, address)
		require.NoError(t, c.Start(ctx, id, append(keyspaces.flags(id), "--metrics-addr", address)...))
	}
	require.NoError(t, c.AtRest(ctx, c.Ids()...))

	seen := map[string]bool{}
	content, err := os.ReadFile(releasedOutput)
	require.NoError(t, err)
	lost := strings.Split(strings.TrimSpace(string(content)), "\n")
	if *rewriteOutput {
		lost = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(lost, maps.Keys(outputs(ctx, t, c, binary, metrics))))))
		require.NoError(t, os.WriteFile(releasedOutput, []byte(strings.Join(lost, "\n")+"\n"), 0o644))
	}
	for range 10 {
		maps.Copy(seen, outputs(ctx, t, c, binary, metrics))
		lost = slices.DeleteFunc(lost, func(line string) bool { return seen[line] })
		if len(lost) == 0 {
			return
		}
	}
	require.Empty(t, lost, "scripts read these fields, exit codes and metrics: keep them with their types, and add new ones")
}
