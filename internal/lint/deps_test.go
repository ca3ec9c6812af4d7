package lint

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// role says what packages may import, and why. Patterns are separated by spaces: x/... is x and all
// below it, "*" is all but what is kept to the packages that name it, and a name in sets is short
// for the patterns there.
type role struct {
	packages string
	may      string
	never    string // not by way of other packages of this module either
	pure     bool   // also no clocks, goroutines or other hidden inputs (purity_test.go)
	why      string // the reason and the way out
}

// roles holds each package to the first row that covers it.
var roles = []role{
	{"raft/rafttest", "pure spec/... github.com/cockroachdb/datadriven", "kv/... harness", true, "the golden scripts are in datadriven's format, and are checked against the specification"},
	{"spec/prove spec/solver", "*", "", false, "the prover runs solvers as processes"},
	{"spec/partitioncheck", "pure spec/... messages", "shells harness spec/solver", true, "requests and responses are kvpb, and a simulated run must be repeatable"},
	{"spec/...", "pure spec/... embed path", "shells harness spec/solver", true, "the simulation executes the specification, and a run must be repeatable: take what you need as an argument"},
	{"raft/... hashing/...", "pure", "kv/... tests", true, "consensus and hashing are deterministic, and can be used without the store: take what you need as an argument"},
	{"kv/replica", "pure kv/wal", "shells tests", true, "the log reaches the world through kv/env only, as the replica does"},
	{"kv/node/...", "pure kv/wal messages", "shells tests", true, "requests and answers are kvpb, whose encoding is a pure function"},
	{"kv/client/core/... kv/health kv/kvop kv/keyspace kv/etcd/stream", "pure messages", "shells tests", true, "requests and answers are kvpb, whose encoding is a pure function"},
	{"kv/env", "pure syscall", "shells tests", true, "its file systems return the errors of the operating system, which it only names"},
	{"decisions", "pure", "shells tests", true, "the simulation runs the decisions of production: take what you need as an argument or through kv/env, or move the code into a shell"},
	{"kv/wal/... kv/datadir/... kv/backup/... kv/storage/memory", "*", "shells tests", true, "the simulation runs the log, the data directory and the backups of production: reach files through env.FS"},
	{"internal/crash", "pure", "", true, "the simulation decides with it what survives a power loss, and a run must be repeatable"},
	{"netsim/...", "std github.com/cespare/xxhash/v2 internal/crash kv/env netsim/...", "", true, "the simulated world carries bytes, so that nodes share no memory and the codecs are tested: move what knows the store into testsuite"},
	{"kv/storage/...", "* pebble", "tests", false, "the engine can be replaced, and its traps are handled here alone"},
	{"kv/osio/...", "* vfs", "tests", false, "the shell for files, clocks and threads"},
	{"kv/client", "* grpc protobuf", "kv/storage/... tests", false, "the shell for clients, whose programs link no engine"},
	{"kv/auth kv/etcd kv/etcd/etcdtest kv/grpcio/... kv/peer kv/server/...", "* grpc protobuf", "tests", false, "shells carry gRPC's events in and effects out"},
	{"kv/etcd/snapfile", "* protobuf", "tests", false, "etcd's snapshot file holds messages of its API"},
	{"kv/service", "* protobuf", "kv/etcd kv/grpcio kv/redis kv/server tests", false, "what all front ends share knows none of their protocols: translate in the front end"},
	{"kv/kvpb/... kv/etcdpb", "* protobuf", "tests", false, "only generated files import gRPC here"},
	{"kv/...", "*", "tests", false, "what users run does not know that it can be simulated, checked or mutated: move the code into a _test.go file or into testsuite"},
	{"attack/driver/etcd attack/internal/rpc attack/workload", "* grpc google.golang.org/protobuf/... kv/etcdpb", "store", false, "these speak etcd's gRPC API, and know nothing of Holdfast"},
	{"checker/etcdcheck checker/etcdmodel", "* google.golang.org/protobuf/... kv/etcdpb", "store", false, "the model of etcd's API shares only the messages with the store"},
	{"attack/...", "*", "store", false, "the faults for real processes work with any server"},
	{"examples/attack/cmd/attack-embedded", "* pebble", "", false, "Pebble is one of the libraries that this wrapper puts under attack"},
	{"testsuite/inprocess", "* grpc protobuf", "testsuite/inprocess/activity/... testsuite/inprocess/dialogs", false, "the engine names no activity: add a hook to Activity"},
	{"testsuite/inprocess/...", "* grpc protobuf pebble", "", false, "real servers run on a file system that Pebble can use"},
	{"cmd/... benchmarks/stores testsuite/live/... testsuite/clients/... testsuite/compat/etcdclients", "* grpc protobuf", "", false, "commands, benchmarks and live tests talk to real servers"},
	{"testsuite/... internal/fields internal/tools/...", "* protobuf", "", false, "simulated clients speak kvpb without gRPC"},
	{"internal/protosize", "* grpc protobuf", "", false, "its estimate is tested against the decoder of gRPC"},
	{"internal/schedule", "* protobuf", "", false, "a schedule turns off the random spaces in protobuf's text"},
	{"...", "*", "", false, "gRPC, protobuf and Pebble can change without the rest: use kv/client, env.Engine or env.FS, or convert at the edge"},
}

var sets = map[string]string{
	"pure": "decisions raft/... hashing/... github.com/cespare/xxhash/v2 " +
		"bytes cmp container/heap container/list encoding/binary encoding/hex errors fmt hash hash/crc32 io io/fs iter maps math " +
		"math/bits math/rand/v2 slices sort strconv strings time unicode/utf8",
	"decisions": "kv/feature kv/limit kv/flow kv/health kv/ordered kv/kvop kv/keyspace kv/etcd/stream kv/machine/... kv/env/... kv/replica/... kv/watch kv/transfer/... kv/node/... kv/placement/... kv/txn/... kv/auth/users/... kv/client/core/...",
	"shells":    "kv/auth kv/client kv/etcd kv/grpcio/... kv/peer kv/osio/... kv/server/... kv/service kv/storage/...",
	"store":     "decisions shells kv/kvpb/... kv/wal/... kv/datadir/... kv/backup/... kv/redis/... raft/... hashing/... testsuite/... netsim/...",
	"ours":      "attack/... checker/... cmd/... hashing/... internal/... kv/... netsim/... raft/... spec/... testsuite/...",
	"tests":     "spec/... harness",
	"harness": "netsim/... checker/... testsuite/... internal/property internal/schedule internal/overlay testing/... " +
		"github.com/stretchr/testify/... pgregory.net/rapid/... go.uber.org/goleak/... github.com/anishathalye/porcupine/...",
	"kept":     "grpc protobuf pebble",
	"grpc":     "google.golang.org/grpc/...",
	"protobuf": "google.golang.org/protobuf/... github.com/planetscale/vtprotobuf/... kv/kvpb/... kv/etcdpb",
	"messages": "google.golang.org/protobuf/proto google.golang.org/protobuf/encoding/protowire kv/kvpb kv/etcdpb",
	"pebble":   "github.com/cockroachdb/pebble/...",
	"vfs":      "github.com/cockroachdb/pebble/v2/vfs/...",
}

// matches reports whether one of the patterns covers a package.
func matches(patterns, pkg string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(p string) bool {
		switch root, below := strings.CutSuffix(p, "/..."); {
		case sets[p] != "":
			return matches(sets[p], pkg)
		case p == "*":
			return !matches("kept", pkg)
		case p == "std":
			first, _, _ := strings.Cut(pkg, "/")
			return !strings.Contains(first, ".") && !matches("ours", pkg)
		default:
			return p == "..." || pkg == root || below && strings.HasPrefix(pkg, root+"/")
		}
	})
}

func roleOf(dir string) role {
	return roles[slices.IndexFunc(roles, func(r role) bool { return matches(r.packages, dir) })]
}

// allows reports whether a file may import a package. Tests may use more, but what is kept to a few
// packages stays there, and netsim sees nothing else of this module but internal/property.
func (r role) allows(s source, imp string) bool {
	hiddenFromNetsim := matches("netsim/...", s.dir) && matches("ours", imp) && imp != "internal/property"
	forTests := s.test && matches("* vfs", imp) && !hiddenFromNetsim
	forGenerated := s.generated && matches("grpc", imp)
	return matches(r.may, imp) || forTests || forGenerated
}

// badImports finds the imports that no row allows, and the chains of imports that lead where they
// must not.
func badImports(tree []source) []finding {
	var out []finding
	imports := map[string][]string{} // of the files that are no tests, by directory
	for _, s := range tree {
		r := roleOf(s.dir)
		for _, spec := range s.file.Imports {
			imp := importPath(spec)
			if !r.allows(s, imp) {
				out = append(out, s.found(spec.Pos(), "imports %s; %s", imp, r.why))
			}
			if !s.test {
				imports[s.dir] = append(imports[s.dir], imp)
			}
		}
	}
	for dir := range imports {
		r, way := roleOf(dir), map[string]string{dir: dir}
		for queue := []string{dir}; len(queue) > 0; queue = queue[1:] {
			for _, imp := range imports[queue[0]] {
				if way[imp] != "" {
					continue
				}
				way[imp] = fmt.Sprintf("%s → %s", way[queue[0]], imp)
				queue = append(queue, imp)
				if matches(r.never, imp) {
					out = append(out, finding{dir, way[imp] + "; " + r.why})
				}
			}
		}
	}
	return out
}

// Goal: each package imports what its role allows (TREE-1). Method: hold the imports of every Go
// file to the table; and each pattern in it must cover something, so that no package is renamed out
// of its rule.
func TestPackagesImportOnlyWhatTheirRoleAllows(t *testing.T) {
	tree := loadTree(t)
	requireNone(t, badImports(tree), "The rules are in internal/lint/deps_test.go.")
	patterns := sets["ours"] + " " + sets["decisions"] + " " + sets["shells"]
	for _, r := range roles {
		patterns += " " + r.packages
	}
	for _, p := range strings.Fields(patterns) {
		there := func(s source) bool { return !s.test && matches(p, s.dir) }
		require.True(t, slices.ContainsFunc(tree, there), "there is no package %s: follow it in deps_test.go", p)
	}
}

// Goal: no rule about imports is a no-op, and none objects to what is wanted. Method: single
// imports that must be refused, and such that must not; and a chain.
func TestImportRulesObjectToWhatTheyForbidAndNothingElse(t *testing.T) {
	objections := func(imports ...string) int {
		var tree []source
		for _, line := range imports {
			file, imp, _ := strings.Cut(line, " ")
			tree = append(tree, parseSource(t, file, "package p\n\nimport _ \""+imp+"\"\n"))
		}
		return len(badImports(tree))
	}
	for _, bad := range []string{
		"raft/a.go os", "raft/progress/a.go sync", "raft/a.go kv/env", "raft/a.go " + modulePath + "/kv/env",
		"hashing/a.go math/rand", "kv/machine/a.go context", "kv/machine/a.go kv/wal", "kv/node/a.go net/http",
		"kv/node/a.go kv/osio", "kv/placement/a.go github.com/prometheus/client_golang/prometheus",
		"kv/client/core/a.go kv/client", "kv/wal/a.go kv/osio",
		"raft/a.go spec", "kv/txn/a.go spec/interp", "kv/server/a.go spec/lang", "spec/lang/a.go os", "spec/proof/a.go spec/solver",
		"spec/a.go sync", "spec/raftcheck/a.go testsuite/sim/oracle",
		"netsim/a.go raft", "netsim/a_test.go kv/replica", "netsim/disk/a.go testsuite", "netsim/a.go github.com/spf13/cobra",
		"kv/osio/a.go netsim", "kv/storage/a.go testing", "kv/wal/a.go checker/history", "kv/grpcio/a.go testsuite",
		"kv/storage/a.go pgregory.net/rapid", "kv/client/a.go kv/storage",
		"checker/a.go google.golang.org/grpc/codes", "kv/osio/a.go google.golang.org/grpc", "kv/kvpb/a.go google.golang.org/grpc",
		"testsuite/sim/cluster/a_test.go google.golang.org/grpc", "kv/node/a_test.go google.golang.org/grpc",
		"checker/a.go google.golang.org/protobuf/proto", "kv/wal/a.go kv/kvpb", "raft/a_test.go google.golang.org/protobuf/proto",
		"kv/osio/a.go github.com/cockroachdb/pebble/v2", "cmd/a.go github.com/cockroachdb/pebble/v2/sstable",
		"kv/wal/a_test.go github.com/cockroachdb/pebble/v2", "kv/wal/a.go github.com/cockroachdb/pebble/v2/vfs",
	} {
		require.NotZero(t, objections(bad), bad)
	}
	for _, good := range []string{
		"raft/a.go time", "raft/a_test.go testing", "raft/a_test.go pgregory.net/rapid", "raft/a.go raft/quorum",
		"hashing/a.go github.com/cespare/xxhash/v2", "kv/osio/a.go github.com/cockroachdb/pebble/v2/vfs", "kv/node/a.go kv/kvpb",
		"kv/wal/a_test.go github.com/cockroachdb/pebble/v2/vfs", "kv/client/a.go google.golang.org/grpc/status",
		"kv/storage/a.go github.com/cockroachdb/pebble/v2", "kv/replica/a_test.go netsim", "netsim/a_test.go pgregory.net/rapid",
		"cmd/holdfast/a.go testsuite", "raft/rafttest/a.go spec/raftcheck", "raft/a_test.go spec", "spec/a.go embed",
		"spec/raftcheck/a.go raft", "spec/commitcheck/a.go kv/txn", "spec/solver/a.go os/exec",
	} {
		require.Zero(t, objections(good), good)
	}
	require.Zero(t, objections("kv/server/a.go internal/x", "internal/x/a_test.go testing"))
	require.NotZero(t, objections("kv/server/a.go internal/x", "internal/x/a.go testing"), "a chain")
}

// testbedFolders are the folders of testsuite in the order of its README.
var testbedFolders = []string{"plan", "sim", "search", "clients", "scenario", "inprocess", "live", "bugs", "compat", "work"}

// Goal: each folder of testsuite imports only those before it. Method: read the imports of all
// files but tests, which may use any engine.
func TestTestbedFoldersImportOnlyEarlierOnes(t *testing.T) {
	position := func(pkg string) int {
		return slices.IndexFunc(testbedFolders, func(folder string) bool { return matches("testsuite/"+folder+"/...", pkg) })
	}
	var found []finding
	for _, s := range loadTree(t) {
		if !strings.HasPrefix(s.dir, "testsuite/") {
			continue
		}
		if position(s.dir) < 0 {
			found = append(found, s.found(s.file.Pos(), "is in a new folder"))
		}
		for _, spec := range s.file.Imports {
			if !s.test && position(importPath(spec)) > position(s.dir) {
				found = append(found, s.found(spec.Pos(), "imports %s, which comes later", importPath(spec)))
			}
		}
	}
	requireNone(t, found, "Move the code into a folder that may import what it needs; testsuite/README.md has their order.")
}
