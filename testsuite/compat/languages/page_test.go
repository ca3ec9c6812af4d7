package languages

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

const (
	root        = "../../.."
	pageAddress = "127.0.0.1:7001"
	protoFile   = "kv/kvpb/storepb/holdfast.proto"
	pythonFile  = "examples/python/example.py"
	nodeFile    = "examples/node/example.mjs"
)

func read(t *testing.T, path string) string {
	data, err := os.ReadFile(filepath.Join(root, path))
	require.NoError(t, err)
	return string(data)
}

// blocks returns the page's code blocks in a language.
func blocks(t *testing.T, language string) (code []string) {
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(read(t, "docs/develop/other-languages.md"), -1) {
		code = append(code, m[1])
	}
	return code
}

func TestTheProtoFileHasNoImports(t *testing.T) {
	require.NotContains(t, read(t, protoFile), "\nimport ", "users copy only this file")
}

// site is a copy of the files that the page uses, with an insecure and a secure cluster.
type site struct {
	dir string
	// dead is the address of a node of the insecure cluster that was stopped.
	insecure, secure, dead string
}

// run returns the output of a command, which must succeed.
func (s *site) run(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	var messages bytes.Buffer
	cmd.Dir, cmd.Stderr = s.dir, &messages
	out, err := cmd.Output()
	require.NoError(t, err, "%s\n%s%s", args, out, &messages)
	return string(out)
}

// shell runs commands of the page against a cluster.
func (s *site) shell(t *testing.T, address, commands string) string {
	t.Helper()
	return s.run(t, "bash", "-euo", "pipefail", "-c", "unset CA_FILE\n"+strings.ReplaceAll(commands, pageAddress, address))
}

// start starts a cluster.
func start(t *testing.T, cfg live.ClusterConfig, ids ...uint64) *live.Cluster {
	cfg.Dir, cfg.Name, cfg.Nodes, cfg.Partitions = t.TempDir(), "holdfast", len(ids), 4
	cluster, err := live.NewCluster(cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, cluster.Close())
		if t.Failed() {
			t.Log(cluster.Tails())
		}
	})
	require.NoError(t, cluster.StartAll(t.Context(), ids...))
	return cluster
}

func newSite(t *testing.T) *site {
	s := &site{dir: t.TempDir()}
	for _, path := range []string{protoFile, pythonFile, nodeFile, "examples/node/package.json", "examples/node/package-lock.json"} {
		require.NoError(t, os.MkdirAll(filepath.Join(s.dir, filepath.Dir(path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, path), []byte(read(t, path)), 0o644))
	}
	binary, err := live.Build(t.Context(), t.TempDir())
	require.NoError(t, err)
	insecure := start(t, live.ClusterConfig{Binary: binary}, 1, 2, 3)
	require.NoError(t, insecure.AtRest(t.Context(), 1, 2, 3))
	require.NoError(t, insecure.Stop(t.Context(), 3))
	s.insecure, s.dead = insecure.Addresses()[0], insecure.Addresses()[2]

	s.run(t, binary, "certs", "create", "--nodes", "1=127.0.0.1")
	operator := filepath.Join(s.dir, "certs", "operator")
	s.secure = start(t, live.ClusterConfig{Binary: binary, TLSDir: operator, Flags: []string{"--tls-dir", filepath.Join(s.dir, "certs", "node-1")}}, 1).Addresses()[0]
	access := func(args ...string) string {
		return s.run(t, binary, append([]string{"access", "--endpoints", s.secure, "--tls-dir", operator, "--wait", "10m"}, args...)...)
	}
	access("user", "app1", "--prefix", "user", "--prefix", "demo/", "--prefix", "lock/{demo/", "--read", "--write")
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "app1.token"), []byte(access("token", "app1")), 0o600))
	return s
}

// findPython returns a Python that has gRPC, or "". Debian's packages are only for Debian's Python,
// which may not be the first in PATH.
func findPython(t *testing.T) string {
	for _, python := range []string{"python3", "/usr/bin/python3"} {
		if exec.CommandContext(t.Context(), python, "-c", "import grpc, grpc_tools.protoc").Run() == nil {
			return python
		}
	}
	return ""
}

func installed(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// tour is what both examples print, in lower case.
const tour = `demo/account/ann 70
demo/account/bob 30
expires: true
failed_precondition not applied
written under the lock: true
watched: demo/report done
`

func TestThePageShowsWhatTheExamplesPrint(t *testing.T) {
	require.Equal(t, tour, strings.ToLower(strings.Join(blocks(t, "text"), "")))
}

// Goal: every command on the page works as it is written. The examples also work in a secure
// cluster, with a token whose grants cover only their keys.
func TestTheCommandsOfThePageWork(t *testing.T) {
	testos.RequireServers(t)
	testsize.Require(t, testsize.Full)
	python := findPython(t)
	if !installed("bash") || python == "" && !installed("npm") && !installed("grpcurl") {
		t.Skip("there is no bash with grpcurl, npm, or Python with gRPC")
	}
	sh := blocks(t, "sh")
	require.Len(t, sh, 5, "a new block of commands needs a test")
	keys, locks, secured, forPython, forNode := sh[0], sh[1], sh[2], sh[3], sh[4]
	exports, _, _ := strings.Cut(secured, "\n")
	s := newSite(t)

	// example runs a block that ends with an example, and then the example in other settings.
	example := func(t *testing.T, block string) {
		lines := strings.Split(strings.TrimSpace(block), "\n")
		again := lines[0] + "\n" + lines[len(lines)-1]
		require.Contains(t, strings.ToLower(s.shell(t, s.insecure, block)), tour)
		require.Equal(t, tour, strings.ToLower(s.shell(t, s.secure, exports+"\n"+again)))
		require.Equal(t, tour, strings.ToLower(s.shell(t, fmt.Sprintf("ipv4:%s,%s", s.dead, s.insecure), again)))
	}
	t.Run("grpcurl", func(t *testing.T) {
		if !installed("grpcurl") {
			t.Skip("grpcurl is not installed")
		}
		require.Regexp(t, `(?s)Store\.Lock\n.*"version".*"value": "am9obg==".*"entries".*"count": "1".*"succeeded": true`, s.shell(t, s.insecure, keys))
		require.Regexp(t, `(?s)"acquired": true.*"fencing_?[tT]oken".*"released": true`, s.shell(t, s.insecure, locks))
		require.Contains(t, s.shell(t, s.secure, secured), `"version"`)
	})
	t.Run("Python", func(t *testing.T) {
		if python == "" {
			t.Skip("there is no Python with gRPC: install Debian's python3-grpcio and python3-grpc-tools")
		}
		example(t, strings.ReplaceAll(forPython, "python3 ", python+" "))
	})
	t.Run("Node.js", func(t *testing.T) {
		if !installed("npm") {
			t.Skip("npm is not installed")
		}
		for _, setting := range []string{"audit=false", "fund=false", "ignore_scripts=true", "prefer_offline=true", "update_notifier=false"} {
			name, value, _ := strings.Cut(setting, "=")
			t.Setenv("npm_config_"+name, value)
		}
		if out, err := exec.CommandContext(t.Context(), "npm", "ci", "--prefix", filepath.Join(s.dir, "examples", "node")).CombinedOutput(); err != nil {
			t.Skipf("there is no gRPC for Node.js, because npm failed: %v\n%s", err, out)
		}
		example(t, strings.Replace(forNode, "npm ci\n", "", 1)) // that has just run
	})
}
