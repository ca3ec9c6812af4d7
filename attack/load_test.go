package attack

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver/etcd"
	"github.com/holdfastdb/holdfast/attack/template"
)

const etcdFile = `nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: {driver: etcd, port: client}
workload: register
faults:
  - kill
  - {kind: partition, nodes: [1, 3], for: 4s}
for: 60s
`

func TestAFileBecomesATest(t *testing.T) {
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(etcdFile)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for _, text := range []string{etcdFile, "\uFEFF" + strings.ReplaceAll(etcdFile, "\n", "\r\n"), "---\n" + etcdFile + "---\n", string(wide)} {
		file := filepath.Join(t.TempDir(), "my etcd.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		test, err := Load(file)
		require.NoError(t, err)
		require.Equal(t, "my etcd", test.Name)
		require.Equal(t, filepath.Dir(file), test.Here)
		require.Equal(t, &etcd.Driver{Port: "client"}, test.Client)
		require.Equal(t, "register", test.Workload.Name)
		require.Equal(t, []Fault{{Kind: "kill"}, {Kind: "partition", Nodes: "1,3", For: 4 * time.Second}}, test.Faults)
		require.Len(t, test.Start, 1)
		require.Equal(t, time.Minute, test.For)
	}
}

// ATTACKFILE-1, ATTACKFILE-4
func TestAMistakeGetsItsLineAndASuggestion(t *testing.T) {
	for _, c := range []struct {
		old, new string
		line     int
		want     string
	}{
		{"nodes: 3", "node: 3", 1, `unknown setting "node": did you mean "nodes"?`},
		{"nodes: 3", "nodes: three", 1, `nodes: expected a whole number, got "three"`},
		{"nodes: 3", "nodes: 2.5", 1, "expected a whole number"},
		{"nodes: 3", "nodes: 300", 1, "nodes: must be between 1 and 32, got 300"},
		{"nodes: 3", "nodes:", 1, "nodes: has no value"},
		{"[client, peer]", "[2379, 2380]", 2, `ports[0]: "2379" is not a name`},
		{"[client, peer]", "{client: 2379, peer: 70000}", 2, "ports[1]: the number of the port peer must be between 1 and 65535"},
		{"[client, peer]", "{client: 2379, peer: 2380}\nnetwork: namespace", 2, "ports with numbers need `network: hosts`"},
		{"for: 60s", "setup: ping {host}", 13, "{host} needs nodes that are hosts"},
		{"for: 60s", "writeback: -1s", 13, "writeback: must be between"},
		{"[client, peer]", "[client, dir]", 2, "{dir} has another meaning"},
		{"[client, peer]", "[client, peer, admin]", 3, "tell the server to listen on {admin} or {admin.port}"},
		{"urls http://{peer}\n", "urls http://{per}\n", 6, "start: unknown placeholder {per}: did you mean {peer}?"},
		{`{peer}"}`, `{peer}}`, 7, `write {each "text"}`},
		{"driver: etcd", "driver: ectd", 8, `unknown driver "ectd": did you mean "etcd"?`},
		{"driver: etcd, ", "", 8, "needs the setting driver: choose etcd, exec, http or redis"},
		{"port: client", "prot: client", 8, `client: unknown setting "prot": did you mean "port"?`},
		{"port: client", "port: clients", 8, `did you mean "client"?`},
		{"driver: etcd, port: client", `driver: exec, command: "x {clent}"`, 8, "client.command: unknown placeholder {clent}"},
		{"register", "registers", 9, `did you mean "register"?`},
		{"- kill", "- powerloss", 11, `did you mean "power-loss"?`},
		{"- kill", "- {kind: kill, nodes: laeder}", 11, `did you mean "leader"?`},
		{"[1, 3]", "[1, 7]", 12, "faults[1].nodes"},
		{"for: 60s", "for: 60", 13, "expected a duration with a unit"},
		{"for: 60s", "for: 100h", 13, "lower the rate"},
		{"for: 60s", "for: 60s\nfor: 5s", 14, `"for" is already set on line 13`},
		{"for: 60s", "expect: linearisable", 13, `did you mean "linearizable"?`},
		{"for: 60s", "network: proxy", 13, "must listen on {client.listen}"},
		{"for: 60s", "files:\n  ../x: y", 14, "inside the node's data directory"},
		{"for: 60s", "bandwidth: 10MB", 13, "bandwidth: expected a bandwidth between 1kbit and 10Gbit"},
		{"for: 60s", "load: {size: 100}", 13, "load.rate: must be between 10 and"},
		{"for: 60s", "load: {rate: .nan}", 13, "load.rate: must be between"},
		{"for: 60s", "load: {rate: 50, size: -1}", 13, "load.size: must be between"},
		{"for: 60s", "load: {rate: 50, timeout: 2m}", 13, "lower the rate or the timeout"},
		{"for: 60s", "  - wipe\nload: {rate: 50}", 13, "a node may stay down after wipe"},
		{"- kill", "- burst", 11, "a burst adds to a steady load"},
		{"- kill", "- {kind: burst, rate: -5}", 11, "faults[0].rate: rate must be between"},
		{"- kill", "- {kind: burst, nodes: one}", 11, "takes no nodes"},
		{"- kill", "- {kind: kill, rate: 5}", 11, `only the fault "burst" has a rate`},
		{"- kill", "- {kind: hang-sync, delay: 1s}", 11, "use for"},
		{"- kill", "- {kind: delay, bandwidth: 1Mbit}", 11, `only the fault "throttle" has a bandwidth`},
		{"- kill", "- {kind: throttle, bandwidth: 0kbit}", 11, "faults[0].bandwidth: expected a bandwidth"},
		{"for: 60s", "init: {dir}", 13, "put it in quotes"},
		{"for: 60s", "---\nnodes: 1", 13, "a second document"},
		{"  - kill", "\t- kill", 11, "Indent with spaces"},
		{"workload: register\n", "", 0, "t.yaml: workload: is required"},
		{etcdFile, "# nothing\n", 0, "the file is empty"},
		{etcdFile, "just a text", 1, "expected settings"},
	} {
		require.Contains(t, etcdFile, c.old)
		_, err := parse("t.yaml", []byte(strings.Replace(etcdFile, c.old, c.new, 1)))
		var invalid *InvalidError
		require.ErrorAs(t, err, &invalid, c.new)
		require.ErrorContains(t, err, c.want)
		require.Equal(t, c.line, invalid.Line, err)
	}
}

// ATTACKFILE-5
func TestAliasesCannotMultiplyAFile(t *testing.T) {
	text := "faults: [&f {kind: kill, for: 1s, nodes: one}" + strings.Repeat(", *f", 100_000) + "]"
	_, err := parse("t.yaml", []byte(text))
	require.ErrorContains(t, err, "more than 200000 values")
}

func TestAListOfNodesMayHaveAnAlias(t *testing.T) {
	text := strings.NewReplacer("nodes: 3", "nodes: &last 3", "[1, 3]", "[1, *last]").Replace(etcdFile)
	test, err := parse("t.yaml", []byte(text))
	require.NoError(t, err)
	require.Equal(t, "1,3", test.Faults[1].Nodes)
}

func TestTheLeaderCommandMayPrintAnIDOrAnAddress(t *testing.T) {
	scope := &template.Scope{}
	for _, address := range []string{"127.0.0.1:20001", "127.0.0.1:20002"} {
		scope.Nodes = append(scope.Nodes, template.Node{Ports: map[string]template.Port{"p": {Listen: address, Public: address}}})
	}
	for output, want := range map[string]uint64{"2\n": 2, "127.0.0.1\n20002\n": 2, `"localhost:20001"`: 1, "": 0, "3": 0, "error 1 of 120002": 0} {
		require.Equal(t, want, nodeNamedBy(output, scope), output)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(etcdFile))
	f.Add([]byte("start: &a [x]\ninit: *a\nfiles: {a: '{on 1 \"{id}\"}'}\nclient: redis\nworkload: {name: set, keys: 2}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if _, err := parse("t.yaml", text); err != nil {
			var invalid *InvalidError
			require.ErrorAs(t, err, &invalid)
			require.NotEmpty(t, err.Error())
		}
	})
}

func TestAHostIsNamedAsTheLeaderByItsNameOrItsAddress(t *testing.T) {
	scope := &template.Scope{Nodes: []template.Node{{Host: "n1", IP: "10.77.0.1"}, {Host: "n2", IP: "10.77.0.2"}}}
	for output, want := range map[string]uint64{`"10.77.0.2:8300"`: 2, "rabbit@n2": 2, "n1.": 1, "2": 2, "10.77.0.21 n12": 0} {
		require.Equal(t, want, nodeNamedBy(output, scope), output)
	}
}
