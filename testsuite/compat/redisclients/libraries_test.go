package redisclients

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// portsOf returns the ports of addresses, as arguments for the programs in testdata.
func portsOf(t *testing.T, addresses []string) (ports []string) {
	for _, address := range addresses {
		_, port, err := net.SplitHostPort(address)
		require.NoError(t, err)
		ports = append(ports, port)
	}
	return ports
}

func skipInControl(t *testing.T, onlyHoldfast bool) {
	if *control && onlyHoldfast {
		t.Skip("the program expects that lists are not supported")
	}
}

// RCLI-2, RCLI-5, RCLI-6, RCLI-7: the libraries for Node.js work, in the versions of the lock file.
func TestNodeLibrariesWork(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"package.json", "package-lock.json"} {
		data, err := os.ReadFile(filepath.Join("testdata", name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	install(t, "the content of package-lock.json",
		"npm", "ci", "--omit=dev", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel=error", "--prefix="+dir)
	ports := portsOf(t, threeNodes(t))
	for _, name := range []string{"ioredis", "redlock", "rate-limiter-flexible", "connect-redis"} {
		t.Run(name, func(t *testing.T) {
			skipInControl(t, name == "ioredis")
			node := []string{"env", "NODE_PATH=" + filepath.Join(dir, "node_modules"), "node", "testdata/" + name + ".js"}
			run(t, "", slices.Concat(node, ports)...)
		})
	}
}

// pythonWithLibraries returns the command for a Python that has redis-py and django-redis, which it
// installs if necessary. Versions of redis-py before 5, such as Debian 12's, do not speak RESP3.
func pythonWithLibraries(t *testing.T) []string {
	if exec.CommandContext(t.Context(), "python3", "-c", "import django_redis, redis; assert redis.VERSION[0] >= 5").Run() == nil {
		return []string{"python3"}
	}
	if _, err := exec.LookPath("micromamba"); err == nil {
		return []string{filepath.Join(fromCondaForge(t, "redis-py>=5,<9", "django-redis"), "python3")}
	}
	dir := t.TempDir()
	install(t, "redis-py", "python3", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--retries=1", "--target="+dir, "redis<9", "django-redis")
	return []string{"env", "PYTHONPATH=" + dir, "python3"}
}

// RCLI-2, RCLI-5, RCLI-7: the libraries for Python work.
func TestPythonLibrariesWork(t *testing.T) {
	t.Parallel()
	python := pythonWithLibraries(t)
	ports := portsOf(t, threeNodes(t))
	for _, name := range []string{"redis-py", "redis-py-lock", "django-redis"} {
		t.Run(name, func(t *testing.T) {
			skipInControl(t, name == "redis-py")
			run(t, "", slices.Concat(python, []string{"testdata/" + name + ".py"}, ports)...)
		})
	}
}
