package osio

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

const (
	v1Mount = "35 31 0:32 / /sys/fs/cgroup/memory rw,relatime - cgroup cgroup rw,memory\n"
	v2Mount = "31 22 0:28 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw,nsdelegate\n"
	other   = "32 31 0:29 / /sys/fs/cgroup/cpu rw,relatime shared:5 - cgroup cgroup rw,cpu\n21 27 0:20 / /proc rw - proc proc rw\n"
)

// Goal: the memory is the machine's memory, or the lowest limit of the groups that the process is
// in. Method: files as Linux writes them, for both versions of control groups and for containers.
func TestMemoryIsTheLowestLimit(t *testing.T) {
	const unlimited = "cache 0\nhierarchical_memory_limit 9223372036854771712\nhierarchical_memsw_limit 5\n"
	for name, c := range map[string]struct {
		mounts, groups string
		files          map[string]string
		want           int64
	}{
		"no groups":        {want: 8 << 30},
		"v1 without limit": {v1Mount + other, "4:memory:/\n", map[string]string{"memory/memory.stat": unlimited}, 8 << 30},
		"v1": {other + v1Mount, "5:cpu:/x\n4:cpuset,memory:/a/b\n0::/\n", map[string]string{
			"memory/memory.stat": unlimited, "memory/a/b/memory.stat": "hierarchical_memory_limit 1073741824\n",
		}, 1 << 30},
		"v1 in a container": {
			"35 31 0:32 /docker/a1 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n", "4:memory:/docker/a1\n",
			map[string]string{"memory/memory.stat": "hierarchical_memory_limit 536870912\n"},
			512 << 20,
		},
		"v2 without limit":  {v2Mount, "0::/a\n", map[string]string{"a/memory.max": "max\n", "a/memory.high": "max\n"}, 8 << 30},
		"v2":                {v2Mount, "0::/a\n", map[string]string{"a/memory.max": "2147483648\n", "a/memory.high": "max\n"}, 2 << 30},
		"v2, high":          {v2Mount, "0::/a\n", map[string]string{"a/memory.max": "2147483648\n", "a/memory.high": "1073741824\n"}, 1 << 30},
		"above the machine": {v2Mount, "0::/a\n", map[string]string{"a/memory.max": "1099511627776\n"}, 8 << 30},
		"the outer group": {v2Mount, "0::/a/b/c\n", map[string]string{
			"a/memory.max": "1073741824\n", "a/b/memory.max": "max\n", "a/b/c/memory.max": "4294967296\n", "x/memory.max": "4096\n",
		}, 1 << 30},
		"v2 in a container":    {v2Mount, "0::/\n", map[string]string{"memory.max": "1073741824\n"}, 1 << 30},
		"a group from outside": {v2Mount, "0::/../x\n", map[string]string{"memory.max": "1073741824\n", "x/memory.max": "4096\n"}, 1 << 30},
		"both versions": {v1Mount + "41 31 0:38 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n", "4:memory:/a\n0::/b\n", map[string]string{
			"memory/a/memory.stat": "hierarchical_memory_limit 1073741824\n", "unified/b/cgroup.procs": "1\n",
		}, 1 << 30},
	} {
		root := fstest.MapFS{
			"proc/meminfo":        {Data: []byte("MemTotal:        8388608 kB\nMemFree:         1234 kB\n")},
			"proc/self/mountinfo": {Data: []byte(c.mounts)},
			"proc/self/cgroup":    {Data: []byte(c.groups)},
		}
		for file, content := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(content)}
		}
		require.Equal(t, c.want, memoryIn(root), name)
	}
	require.Zero(t, memoryIn(fstest.MapFS{}), "not Linux")
}
