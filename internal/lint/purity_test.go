package lint

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// harmless names what pure packages may use of those that also reach clocks, global randomness or
// the machine.
var harmless = map[string]string{
	"time":         "Duration Nanosecond Microsecond Millisecond Second Minute Hour ParseDuration",
	"math/rand/v2": "Rand New Source PCG NewPCG ChaCha8 NewChaCha8 Zipf NewZipf",
	"math/rand":    "",
	"crypto/rand":  "",
	"hash/maphash": "",
	"os": "FileInfo FileMode ModeDir ModePerm PathError LinkError SyscallError ErrClosed ErrExist ErrInvalid " +
		"ErrNotExist ErrPermission IsExist IsNotExist IsPermission PathSeparator",
	"net":           "",
	"runtime":       "",
	"path/filepath": "Join Base Dir Ext Clean",
}

// harmful names what they may not use of packages that are harmless otherwise.
var harmful = map[string]string{
	"fmt": "Print Printf Println Scan Scanf Scanln",
}

// reachesOut reports whether a name of a package reads the world or writes to it.
func reachesOut(dir, imp, name string) bool {
	if allowed, ok := harmless[imp]; ok {
		if imp == "time" && matches("netsim/... kv/backup/...", dir) {
			allowed += " Time Unix UTC" // simulated files and backups have a time
		}
		return !slices.Contains(strings.Fields(allowed), name)
	}
	return slices.Contains(strings.Fields(harmful[imp]), name)
}

var purityRules = []rule{
	{
		name:  "no-hidden-inputs",
		why:   "a run is replayed from its inputs, and nobody can replay a clock, a global generator or the state of a machine: take time as env.Instant or env.Clock, randomness as env.Rand or a seeded *rand.Rand, files as env.FS",
		check: hiddenInputs,
	},
	{
		name:  "no-goroutines",
		why:   "nobody can replay the choices of the scheduler: hand work to env.Executor as a Job, and take its result in Done",
		check: concurrency,
	},
}

// isPure reports whether the rules hold for a file. Tests may use real files and several
// goroutines.
func isPure(s source) bool { return !s.test && roleOf(s.dir).pure }

var majorVersion = regexp.MustCompile(`/v\d+$`)

// hiddenInputs finds uses of what reaches out.
func hiddenInputs(s source) []finding {
	if !isPure(s) {
		return nil
	}
	var out []finding
	imports := make(map[string]string) // by their names in this file
	for _, spec := range s.file.Imports {
		imp := importPath(spec)
		name := path.Base(majorVersion.ReplaceAllString(imp, ""))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if name == "." {
			out = append(out, s.found(spec.Pos(), "imports %q with a dot, which hides what is used of it", imp))
		}
		imports[name] = imp
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			if id, ok := sel.X.(*ast.Ident); ok && reachesOut(s.dir, imports[id.Name], sel.Sel.Name) {
				out = append(out, s.found(sel.Pos(), "uses %s of %q", sel.Sel.Name, imports[id.Name]))
			}
		}
		return true
	})
	return out
}

// concurrency finds go statements, select statements and everything about channels.
func concurrency(s source) []finding {
	if !isPure(s) {
		return nil
	}
	var out []finding
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
			out = append(out, s.found(n.Pos(), "has a %T", n))
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				out = append(out, s.found(n.Pos(), "receives from a channel"))
			}
		}
		return true
	})
	return out
}

// Goal: the packages that the table of imports calls pure are deterministic (TREE-2). Method: look
// in the syntax of each of their files for anything that reads the world or leaves the thread.
func TestDecisionsReadNoClockAndStartNoGoroutine(t *testing.T) { requireRulesKept(t, purityRules) }

// Goal: no purity rule is a no-op, and none objects to what is wanted. Method: for each rule,
// bodies that break it and no other, in packages it covers; and harmless ones, and the same in a
// shell.
func TestPurityRulesObjectToWhatTheyForbidAndNothingElse(t *testing.T) {
	requireRulesBite(t, purityRules, map[string][]fakeFile{
		"no-hidden-inputs": {
			using("raft/core.go", `"time"`, "_ = time.Now()"),
			using("raft/core.go", `clock "time"`, "clock.Sleep(1)"),
			using("kv/node/node.go", `"time"`, "_ = time.NewTimer"),
			using("kv/wal/wal.go", `"time"`, "_ = time.Since"),
			using("hashing/ring.go", `"math/rand/v2"`, "_ = rand.IntN(3)"),
			using("hashing/ring.go", `. "math/rand/v2"`, "_ = IntN(3)"),
			using("netsim/world.go", `"math/rand"`, "_ = rand.New"),
			using("kv/machine/apply.go", `"hash/maphash"`, "_ = maphash.MakeSeed()"),
			using("kv/wal/wal.go", `"os"`, `_, _ = os.Open("x")`),
			using("kv/wal/wal.go", `"time"`, "var _ time.Time"),
			using("netsim/disk.go", `"time"`, "_ = time.Now()"),
			using("netsim/net.go", `"net"`, "_ = net.Dial"),
			using("kv/machine/apply.go", `"fmt"`, "fmt.Println()"),
		},
		"no-goroutines": {
			using("raft/core.go", "", "go func() {}()"),
			using("kv/replica/replica.go", "", "select {}"),
			using("kv/wal/wal.go", "", "var c chan int; _ = c"),
			using("netsim/world.go", "", "c <- 1"),
			using("netsim/world.go", "", "<-c"),
		},
	}, []fakeFile{
		using("raft/core.go", `"time"`, "_ = 3 * time.Millisecond"),
		using("hashing/ring.go", `"math/rand/v2"`, "_ = rand.New(rand.NewPCG(1, 2)).IntN(3)"),
		using("kv/machine/apply.go", `"fmt"`, "_ = fmt.Sprint()"),
		using("netsim/disk.go", `"time"`, "_ = time.Unix(0, 0)"),
		using("netsim/disk.go", `"os"`, "_ = os.ErrNotExist"),
		using("kv/osio/loop.go", `"time"`, "go func() { _ = time.Now() }()"),
		using("raft/core_test.go", `"time"`, "go func() { _ = time.Now() }()"),
	})
}

func using(name, imp, body string) fakeFile {
	if imp != "" {
		imp = "import " + imp + "\n"
	}
	return fakeFile{name, "package p\n" + imp + "func f() { " + body + " }\n"}
}
