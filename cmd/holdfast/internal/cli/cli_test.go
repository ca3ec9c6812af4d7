package cli_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/bench"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/sim"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// program runs command lines against a real node.
type program struct {
	*testnode.Node
	t     *testing.T
	env   map[string]string
	input string
	// fault, if set, is injected between the commands and the node.
	fault fault
	// lost, if set, is the error of every write to the output.
	lost error
}

// fault returns the interceptor for one command. It may change the command's environment, and call
// interrupt to act like Ctrl-C. If it returns nil, the command runs in virtual time instead, with a
// node that never answers.
type fault func(env map[string]string, interrupt func()) testnode.Interceptor

func intercepting(i testnode.Interceptor) fault {
	return func(map[string]string, func()) testnode.Interceptor { return i }
}

// unreachable makes every request time out without an effect.
func unreachable(env map[string]string, _ func()) testnode.Interceptor {
	env["HOLDFAST_TIMEOUT"] = "20ms"
	return nil
}

// lostWrites makes the outcome of a write unknown.
func lostWrites(_ map[string]string, interrupt func()) testnode.Interceptor {
	return testnode.LoseWrites(interrupt)
}

// rejectedWrites makes every write invalid.
var rejectedWrites = intercepting(testnode.OnWrite(func(*kvpb.Request) *kvpb.Response { return testnode.Reject("reason") }))

// Write implements io.Writer for an output that is lost.
func (p *program) Write([]byte) (int, error) { return 0, p.lost }

// newProgram starts a node, and makes it the endpoint of the program's commands.
func newProgram(t *testing.T) *program {
	n := testnode.Start(t)
	return &program{Node: n, t: t, env: map[string]string{"HOLDFAST_ENDPOINTS": n.Address, "HOLDFAST_TIMEOUT": servertest.Timeout.String()}}
}

// offline returns a program for commands that contact no node.
func offline(t *testing.T) *program { return &program{t: t, env: map[string]string{}} }

// run executes one command line and returns the exit code and both outputs.
func (p *program) run(args ...string) (code int, out, talk string) {
	ctx, interrupt := context.WithCancel(p.t.Context())
	defer interrupt()
	env := maps.Clone(p.env)
	if p.fault == nil {
		return p.execute(ctx, env, args)
	}
	if intercept := p.fault(env, interrupt); intercept != nil {
		env["HOLDFAST_ENDPOINTS"] = p.Proxy(intercept)
		return p.execute(ctx, env, args)
	}
	testnode.InVirtualTime(p.t, func(t *testing.T, network testnode.Network) {
		env["HOLDFAST_ENDPOINTS"] = testnode.Silent(t, network.Listen())
		code, out, talk = p.execute(connect.WithDialer(t.Context(), network.Dial), env, args)
	})
	return code, out, talk
}

func (p *program) execute(ctx context.Context, env map[string]string, args []string) (code int, out, talk string) {
	var stdout, stderr bytes.Buffer
	app := newApp(p.input, &stdout, &stderr, env)
	if p.lost != nil {
		app.Streams.Out = p
	}
	simulation := sim.Command(app.Streams)
	extra := &cobra.Command{Use: "extra", RunE: func(*cobra.Command, []string) error { return exit.Quietly(exit.Liveness) }}
	code = app.Run(ctx, args, extra, simulation)
	return code, stdout.String(), stderr.String()
}

// succeed runs a command line that must succeed, and returns both outputs.
func (p *program) succeed(t *testing.T, args ...string) (out, talk string) {
	t.Helper()
	code, out, talk := p.run(args...)
	require.Zero(t, code, talk)
	return out, talk
}

// output is like succeed for a line whose arguments contain no spaces. It returns only the data.
func (p *program) output(line string) string {
	p.t.Helper()
	out, _ := p.succeed(p.t, strings.Fields(line)...)
	return out
}

// fail runs a command line that must end with an exit code, and have says in its error output.
func (p *program) fail(t *testing.T, want int, says string, args ...string) (out, talk string) {
	t.Helper()
	code, out, talk := p.run(args...)
	require.Equal(t, want, code, talk)
	require.Contains(t, talk, says)
	return out, talk
}

// readMode runs a command, and returns which replicas its reads allowed to respond: "leader",
// "follower" or "stale".
func (p *program) readMode(args ...string) string {
	var mode atomic.Value
	p.fault = intercepting(func(req *kvpb.Request) *kvpb.Response {
		switch {
		case req.Stale:
			mode.Store("stale")
		case req.Follower:
			mode.Store("follower")
		case req.Kind == kvpb.RequestKind_READ, req.Kind == kvpb.RequestKind_SCAN:
			mode.Store("leader")
		}
		return nil
	})
	p.run(args...)
	p.fault = nil
	return fmt.Sprint(mode.Load())
}

// OUTCOME-2: each way in which a command can end has its exit code, and errors have a text.
func TestExitCodes(t *testing.T) {
	requireExits(t, []exitCase{
		{"put k v", nil, exit.OK, ""},
		{"get user1", nil, exit.OK, ""},
		{"get nobody", nil, exit.NotFound, "value not found"},
		{"delete user1", nil, exit.OK, ""},
		{"erase user1", nil, exit.OK, ""},
		{"del nobody", nil, exit.NotFound, "value not found"},
		{"cas user1 x --expect-value john", nil, exit.OK, ""},
		{"cas user1 x --expect-version <user1>", nil, exit.OK, ""},
		{"cas nobody x --expect-absent", nil, exit.OK, ""},
		{"cas user1 x --expect-value no", nil, exit.ConditionFailed, `condition not met: user1 is at version <user1>, value "john"`},
		{"cas nobody x --expect-version 4", nil, exit.ConditionFailed, "nobody does not exist"},
		{"incr visits", nil, exit.OK, ""},
		{"put --ttl 5s k v", nil, exit.OK, ""},
		{"put --ttl 0s k v", nil, exit.Usage, "TTL must be positive"},
		{"put --ttl 1s --keep-ttl k v", nil, exit.Usage, "contradict each other"},
		{"lock job", nil, exit.Usage, "requires at least 2 arguments"},
		{"lock job --ttl 5ms -- true", nil, exit.Usage, "--ttl must be at least 1s"},
		{"elect job --wait -1s", nil, exit.Usage, "--wait must not be negative"},
		{"incr visits many", nil, exit.Usage, `DELTA must be a 64-bit integer, got "many"`},
		{"incr user1", nil, exit.Denied, "cannot increment user1"},
		{"put k v", unreachable, exit.NotApplied, "no node replied (the write was not applied)\nnext: "},
		{"put k v", lostWrites, exit.Unknown, "outcome unknown: put k: "},
		{"put k v", rejectedWrites, exit.Denied, "reason (the write was not applied)"},
		{"get k", unreachable, exit.NotApplied, "cannot get k: timed out after 20ms: no node returned the routing table: no node replied\nnext: safe to retry"},
		{"erase k", lostWrites, exit.Unknown, "unknown"},
		{"import /nonexistent", nil, exit.Failure, "/nonexistent"},
		{"status", unreachable, exit.NotApplied, "no node answered"},
		{"extra", nil, exit.Liveness, ""},
		{"", nil, exit.OK, ""},
		{"gett k", nil, exit.Usage, "did you mean `holdfast get`"},
		{"config shwo", nil, exit.Usage, "did you mean `holdfast config show`"},
		{"get", nil, exit.Usage, "requires at least 1 argument, got 0"},
		{"put k", nil, exit.Usage, "usage: holdfast put KEY VALUE"},
		{"get k --tiemout 1s", nil, exit.Usage, "did you mean --timeout?"},
		{"get k --timeout soon", nil, exit.Usage, "--timeout"},
		{"put neg -5", nil, exit.Usage, "put -- before it: holdfast put -- "},
		{"put -- neg -5", nil, exit.OK, ""},
		{"get k --timeout 0s", nil, exit.Usage, "--timeout must be positive, got 0s"},
		{"get k --endpoints nowhere", nil, exit.Usage, `"nowhere" is not of the form HOST:PORT`},
		{"get k -o yaml", nil, exit.Usage, "text, json, raw"},
		{"cas k v", nil, exit.Usage, "exactly one of"},
		{"cas k v --expect-absent --expect-version 3", nil, exit.Usage, "exactly one of"},
		{"cas k v --expect-version 0", nil, exit.Usage, "--expect-version must be at least 1"},
		{"put k @/nonexistent", nil, exit.Usage, "--literal"},
		{"bench --ops scan", nil, exit.Usage, "put, get, mixed, all"},
		{"bench --conns 0", nil, exit.Usage, "--conns must be 1 to 1024, got 0"},
		{"server --data x", nil, exit.Usage, "--id is missing"},
		{"server --id 1 --data x --peers 1=a", nil, exit.Usage, "HOST:PORT"},
		{"server --id 2 --data x --peers 1=a:1", nil, exit.Usage, "node 2 is not in --peers"},
		{"server --id 1 --data x --peers 1=a:1 --tls-dir not-there-yet", nil, exit.Failure, "has no file ca.crt"},
		{"dev --nodes 0", nil, exit.Usage, "--nodes must be 1 to 9, got 0"},
		{"config show nothing", nil, exit.Usage, `no command "nothing"`},
		{"check history", nil, exit.Usage, "requires 1 argument, got 0"},
		{"check history - --key-timeout soon", nil, exit.Usage, "--key-timeout"},
	})
	offline(t).fail(t, exit.Usage, "the key is empty", "get", "")
}

// exitCase is a command line, a fault to inject, and the expected exit code and part of the error
// output. <key> stands for the version of a key.
type exitCase struct {
	line  string
	fault fault
	want  int
	talk  string
}

// requireExits runs each line on a node whose only key is user1.
func requireExits(t *testing.T, cases []exitCase) {
	t.Helper()
	p := newProgram(t)
	for _, c := range cases {
		p.Reset("user1", "john")
		p.fault, c.talk = c.fault, p.Versions(c.talk)
		code, _, talk := p.run(strings.Fields(p.Versions(c.line))...)
		require.Equal(t, c.want, code, "%s: %s", c.line, talk)
		require.Contains(t, talk, c.talk, c.line)
		if code != exit.OK && c.line != "extra" {
			require.Contains(t, talk, "error: ", c.line)
		}
	}
}

// The commands on a cluster, and reads from any node, have their exit codes.
func TestExitCodesOfClusterCommandsAndReadsAtAnyNode(t *testing.T) {
	testsize.Require(t, testsize.Full)
	requireExits(t, []exitCase{
		{"get user1 --any", nil, exit.OK, ""},
		{"get nobody --any", nil, exit.NotFound, "value not found"},
		{"get k --any", unreachable, exit.NotApplied, "cannot get k: timed out after 20ms: no node returned the routing table: no node replied"},
		{"get k --any --stale", nil, exit.Usage, "only one of --any and --stale"},
		{"cluster", nil, exit.OK, ""},
		{"cluster add 4", nil, exit.Usage, "NODE=HOST:PORT"},
		{"cluster stats", nil, exit.Usage, "did you mean `holdfast cluster status`"},
		{"cluster status --wait 1s", nil, exit.Usage, "unknown flag"},
		{"cluster remove 3 --wait 50ms --endpoints " + testport.Address(t), nil, exit.NotApplied, "nothing was changed"},
	})
	p := newProgram(t)
	require.Equal(t, "follower", p.readMode("get", "k", "--any"))
	require.Equal(t, "leader", p.readMode("get", "k"))
}

// STYLE-1, CLI-2: data is on standard output exactly as documented, in each form.
func TestOutputs(t *testing.T) {
	p := newProgram(t)
	for _, c := range []struct{ line, want string }{
		{"put k v", "OK (version <k>)\n"},
		{"put k v -o json", "{\n  \"key\": \"k\",\n  \"version\": <k>\n}\n"},
		{"put k v -o raw", "<k>\n"},
		{"get user1", "john\n"},
		{"get user1 -o raw", "john"},
		{"get user1 -o json", "{\n  \"key\": \"user1\",\n  \"found\": true,\n  \"value\": \"john\",\n  \"version\": <user1>\n}\n"},
		{"get no -o json", "{\n  \"key\": \"no\",\n  \"found\": false\n}\n"},
		{"get no", ""},
		{"delete user1", "Deleted\n"},
		{"erase no -o json", "{\n  \"key\": \"no\",\n  \"found\": false\n}\n"},
		{"cas user1 x --expect-value y -o json", "{\n  \"key\": \"user1\",\n  \"swapped\": false,\n  \"version\": <user1>,\n  \"found\": true,\n  \"actual_value\": \"john\"\n}\n"},
		{"cas user1 x --expect-version <user1>", "OK (version <user1>)\n"},
		{"incr visits", "1\n"},
		{"incr -o json -- visits -5", "{\n  \"key\": \"visits\",\n  \"value\": -5,\n  \"version\": <visits>\n}\n"},
	} {
		p.Reset("user1", "john")
		_, out, _ := p.run(strings.Fields(p.Versions(c.line))...)
		require.Equal(t, p.Versions(c.want), out, c.line)
	}
}

// Values are binary safe from standard input, from a file, and as arguments.
func TestValuesAreBinarySafe(t *testing.T) {
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	file := testnode.File(t, "v", string(all))
	p := newProgram(t)
	p.input = string(all)
	for _, arg := range []string{"-", "@" + file} {
		p.succeed(t, "put", "k", arg)
		_, out, _ := p.run("get", "k", "-o", "raw")
		require.Equal(t, string(all), out)
	}
	code, _, _ := p.run("put", "k", "--literal", "@x")
	require.Zero(t, code)
	_, out, _ := p.run("get", "k", "-o", "raw")
	require.Equal(t, "@x", out)
}

// Settings reach the client from flag, environment and file, in this order of precedence.
func TestEndpointsComeFromFlagEnvironmentFileOrDefault(t *testing.T) {
	var nodes []*testnode.Node
	for _, source := range []string{"file", "env", "flag"} {
		nodes = append(nodes, testnode.Start(t))
		nodes[len(nodes)-1].Put("source", source)
	}
	settings := fmt.Sprintf("endpoints: [%s]\nget:\n  timeout: 5m\nput:\n  timeout: 9ms\n", nodes[0].Address)
	file := testnode.File(t, "c.yaml", settings)
	p := offline(t)
	out, _ := p.succeed(t, "config", "show", "get")
	require.Regexp(t, `(?m)^endpoints +127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 +default`, out)
	p.env["HOLDFAST_CONFIG"] = file
	out, _ = p.succeed(t, "get", "source")
	require.Equal(t, "file\n", out)
	_, _, talk := p.run("put", "k", "v", "--endpoints", nodes[0].Proxy(testnode.Unreachable))
	require.Contains(t, talk, "timed out after 9ms")
	p.env["HOLDFAST_ENDPOINTS"] = nodes[1].Address
	out, _ = p.succeed(t, "get", "source")
	require.Equal(t, "env\n", out)
	out, _ = p.succeed(t, "get", "source", "--endpoints", nodes[2].Address)
	require.Equal(t, "flag\n", out)

	code, out, _ := p.run("config", "show", "get", "--timeout", "7s")
	require.Zero(t, code)
	rows := map[string][]string{}
	for _, line := range strings.Split(strings.TrimSpace(out), "\n") {
		rows[strings.Fields(line)[0]] = strings.Fields(line)
	}
	require.Equal(t, []string{"endpoints", nodes[1].Address, "env", "HOLDFAST_ENDPOINTS"}, rows["endpoints"])
	require.Equal(t, []string{"timeout", "7s", "flag", "--timeout"}, rows["timeout"])
	require.Equal(t, []string{"output", "text", "default", "(HOLDFAST_OUTPUT)"}, rows["output"])
	require.Equal(t, []string{"config", file, "env", "HOLDFAST_CONFIG"}, rows["config"])
}

// CLI-3: the settings of subcommands have variables, sections in the file and lines in `config
// show`. Arguments of one call have none.
func TestSettingsOfClusterCommands(t *testing.T) {
	p := offline(t)
	file := testnode.File(t, "c.yaml", "cluster: mine\nendpoints: [c:3]\ncluster status:\n  timeout: 9s\ncluster add:\n  wait: 3m\n")
	p.env["HOLDFAST_ENDPOINTS"] = "b:2"
	_, out, talk := p.run("config", "show", "cluster", "status", "--config", file)
	require.Regexp(t, `(?m)^timeout +9s +file +`, out, talk)
	require.Regexp(t, `(?m)^endpoints +b:2 +env +`, out)
	_, out, _ = p.run("config", "show", "cluster", "add", "--config", file)
	require.Regexp(t, `(?m)^wait +3m0s +file +`, out)
	require.NotContains(t, out, "learner")
	require.NotContains(t, out, "priority")
	_, out, _ = p.run("config", "show", "server", "--config", file)
	require.Regexp(t, `(?m)^cluster +mine +file +`, out)
	require.NoError(t, os.WriteFile(file, []byte("cluster:\n  timeout: 9s\n"), 0o600))
	p.fail(t, exit.Usage, `"cluster add"`, "config", "show", "server", "--config", file)

	// A renamed command keeps the section of its old name.
	require.NoError(t, os.WriteFile(file, []byte("erase:\n  timeout: 9s\ncluster ring:\n  timeout: 8s\n"), 0o600))
	_, out, _ = p.run("config", "show", "delete", "--config", file)
	require.Regexp(t, `(?m)^timeout +9s +file +`, out)
	_, out, _ = p.run("config", "show", "cluster", "balance", "--config", file)
	require.Regexp(t, `(?m)^timeout +8s +file +`, out)
	require.NoError(t, os.WriteFile(file, []byte("erase:\n  timeout: 9s\ndelete:\n  timeout: 8s\n"), 0o600))
	_, _, talk = p.run("config", "show", "delete", "--config", file)
	require.Contains(t, talk, "line 3: command delete has two sections")
}

// Status shows live and dead nodes, as text and as JSON.
func TestStatusShowsEveryNode(t *testing.T) {
	testos.RequireUnix(t, "the error ECONNREFUSED")
	a, b := testnode.Stub(t, &kvpb.NodeStatus{
		Node: 1, ClusterName: "c", Version: "v", UptimeMs: 61500,
		Groups: []*kvpb.GroupStatus{{Group: 1, Role: "leader", Term: 2, LeaderNode: 1, Commit: 9, Applied: 8, Durable: 9, Last: 9}},
	}, nil), testport.Address(t)
	c := testnode.Stub(t, &kvpb.NodeStatus{
		Node: 3, ClusterName: "c", Version: "v", UptimeMs: 1000, Health: kvpb.Health_REJOINING, HealthReason: "the log is damaged",
	}, nil)
	p := offline(t)
	p.env["HOLDFAST_ENDPOINTS"] = b + "," + c + "," + a
	out, _ := p.succeed(t, "status")
	require.Equal(t, fmt.Sprintf(""+
		"NODE  %-*s  STATE      ROLE    TERM  LEADER  COMMIT  APPLIED  UPTIME  NOTE\n"+
		"1     %-[1]*[3]s  up         leader  2     1       9       8        1m1s\n"+
		"3     %-[1]*[5]s  rejoining  -       -     -       -       -        1s      the log is damaged\n"+
		"-     %-[1]*[4]s  no answer  -       -     -       -       -        -       %[6]v\n", max(len(a), len(b), len(c)), "ENDPOINT", a, b, c, syscall.ECONNREFUSED), out)
	out, _ = p.succeed(t, "status", "-o", "json")
	require.JSONEq(t, fmt.Sprintf(`[{"endpoint":%q,"alive":true,"node":1,"cluster":"c","version":"v","uptime_ms":61500,
		"groups":[{"group":1,"role":"leader","term":2,"leader":1,"commit":9,"applied":8,"durable":9,"last":9}]},
		{"endpoint":%q,"alive":true,"node":3,"cluster":"c","version":"v","uptime_ms":1000,"health":"rejoining","health_reason":"the log is damaged"},
		{"endpoint":%q,"alive":false,"error":%q}]`, a, c, b, syscall.ECONNREFUSED.Error()), out)
}

// The shell works from a pipe, and `check` reads what `bench` records.
func TestShellBenchAndCheckWorkFromTheCommandLine(t *testing.T) {
	p := newProgram(t)
	p.input = "put user1 john\nGET user1\n"
	code, out, _ := p.run("shell")
	require.Zero(t, code)
	require.Equal(t, p.Versions("OK (version <user1>)\nValue found: john\n"), out)

	file := filepath.Join(t.TempDir(), "h.jsonl")
	out, _ = p.succeed(t, "bench", "--ops", "all", "--clients", "4", "--keys", "5", "--rate", "2000", "--duration", "50ms", "--record", file, "-o", "json")
	var report bench.Report
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	require.Equal(t, int64(100), report.OK+report.Missed)
	code, out, talk := p.run("check", "history", file)
	require.Zero(t, code, "%s%s", out, talk)
	require.Regexp(t, fmt.Sprintf("pass: %d operations? on ", report.OK), out)
}

// CLI-5: a command whose output is lost fails and says so. If its reader has ended, it ends without
// a message.
func TestLostOutputIsAFailure(t *testing.T) {
	p := newProgram(t)
	for _, line := range []string{
		"put k v", "put k v l w", "get user1", "get user1 user2", "get user1 -o raw", "get user1 user2 -o json", "cas user1 x --expect-version <user1>",
		"erase user1", "scan", "scan -o json", "shell", "shell -o json", "version", "version -o json", "config show", "config show -o json", "help",
		"put --help", "completion bash", "cluster --help", "bench --ops put --clients 1 --keys 5 --duration 10ms", "__complete pu",
	} {
		for lost, want := range map[error]int{syscall.ENOSPC: exit.Failure, syscall.EPIPE: exit.NobodyReads} {
			p.Reset("user1", "john", "user2", "jane")
			p.lost, p.input = lost, "SCAN\n"
			code, _, talk := p.run(strings.Fields(p.Versions(line))...)
			require.Equal(t, want, code, "%s: %s", line, talk)
			require.Equal(t, lost == syscall.ENOSPC, strings.Contains(talk, "error: cannot write the output"), "%s: %s", line, talk)
		}
	}
	p.lost = syscall.ENOSPC
	code, _, _ := p.run("get", "nobody", "-o", "json")
	require.Equal(t, exit.Failure, code)
	code, _, talk := p.run("extra")
	require.Equal(t, exit.Liveness, code, "there was no output: %s", talk)
}

// SERVE-5: `config show` rejects the same settings as the command, for the same reason, and nothing
// is created on disk.
func TestConfigShowRejectsWhatTheCommandRejects(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	server := []string{"server", "--id", "1", "--listen", "127.0.0.1:1", "--data", dir}
	offline(t).succeed(t, append([]string{"config", "show"}, server...)...)
	for line, flag := range map[string]string{
		"--heartbeat 300ms": "--heartbeat", "--heartbeat -1s": "--heartbeat", "--election-timeout 60ms": "--election-timeout",
		"--election-timeout 25h": "--election-timeout", "--dead-after 1s": "--dead-after", "--max-clock-drift -1": "--max-clock-drift",
		"--compact-size 64XB": "--compact-size", "--memory-limit 2X": "--memory-limit", "--cache-size 1KiB": "--cache-size", "--partitions 2000": "--partitions",
		"--replicas 0": "--replicas", "--weight 0": "--weight", "--log-level verbose": "--log-level", "--log-format xml": "--log-format",
		"--peers 127.0.0.1:1": "--peers", "--peers 4294967296=a:1": "--peers", "--join nowhere": "--join", "--new=perhaps": "--new", "--cluster=": "--cluster",
		"--listen nowhere": "--listen", "--metrics-addr 127.0.0.1:x": "--metrics-addr", "--id 4294967296": "--id", "--data=": "--data",
	} {
		args := append(slices.Clone(server), strings.Fields(line)...)
		code, _, talk := offline(t).run(args...)
		require.Equal(t, exit.Usage, code, "%s: %s", line, talk)
		require.Contains(t, talk, flag, line)
		shown, out, same := offline(t).run(append([]string{"config", "show"}, args...)...)
		require.Equal(t, exit.Usage, shown, line)
		require.Equal(t, talk, same, line)
		require.Contains(t, out, "SETTING", "the values are shown all the same")
		require.NoDirExists(t, dir, line)
	}
	for _, line := range []string{
		"get --timeout 0s", "get --endpoints nowhere", "bench --clients 0", "dev --log-level loud --data " + dir, "cluster status --timeout 0s", "cluster drain --wait 0s",
		"sim run --workers 0", "sim hunt --shard 3", "sim hunt --strategy luck",
	} {
		code, _, talk := offline(t).run(append([]string{"config", "show"}, strings.Fields(line)...)...)
		require.Equal(t, exit.Usage, code, "%s: %s", line, talk)
	}
	code, _, _ := offline(t).run("dev", "--log-level", "loud", "--data", dir)
	require.Equal(t, exit.Usage, code)
	require.NoDirExists(t, dir)
}

// An empty argument, as from an unset shell variable, is not a command.
func TestConfigShowRejectsAnEmptyCommand(t *testing.T) {
	offline(t).fail(t, exit.Usage, `there is no command ""`, "config", "show", "")
}

// Version shows the program and its formats.
func TestVersionNamesFormats(t *testing.T) {
	code, out, _ := offline(t).run("version")
	require.Zero(t, code)
	require.Regexp(t, `^holdfast \S+ \(.*go1\.\d+.*\)\nformats: data directory \d+, peer protocol \d+, history \d+\n$`, out)
}
