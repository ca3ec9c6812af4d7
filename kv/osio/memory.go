package osio

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Memory returns how many bytes of memory the process may use: the machine's memory, or less if its
// control groups have a lower limit. 0 means that it is not known.
func Memory() int64 { return memoryIn(os.DirFS("/")) }

func memoryIn(root fs.FS) int64 {
	least := value(root, "proc/meminfo", "MemTotal:") << 10
	for _, limit := range groupLimits(root) {
		if limit > 0 && (least == 0 || limit < least) {
			least = limit
		}
	}
	return least
}

// groupLimits returns the limits of the process's control groups. The formats are described in
// Documentation/admin-guide/cgroup-v1/memory.rst and cgroup-v2.rst of the kernel, and of proc(5).
func groupLimits(root fs.FS) []int64 {
	v1, v2 := ownGroups(root)
	var limits []int64
	for _, line := range lines(root, "proc/self/mountinfo") {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}
		at := strings.TrimPrefix(mount[4], "/")
		switch {
		case system[0] == "cgroup2":
			// The limit of each group holds for all groups in it.
			for dir := groupDir(at, mount[3], v2); ; dir = path.Dir(dir) {
				limits = append(limits, value(root, dir+"/memory.max", ""), value(root, dir+"/memory.high", ""))
				if len(dir) <= len(at) {
					break
				}
			}
		case system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), "memory"):
			limits = append(limits, value(root, groupDir(at, mount[3], v1)+"/memory.stat", "hierarchical_memory_limit"))
		}
	}
	return limits
}

// ownGroups returns the paths of the process's groups: the one that limits memory in version 1, and
// the one of version 2.
func ownGroups(root fs.FS) (v1, v2 string) {
	for _, line := range lines(root, "proc/self/cgroup") {
		_, group, _ := strings.Cut(line, ":")
		controllers, group, _ := strings.Cut(group, ":")
		switch {
		case controllers == "":
			v2 = group
		case slices.Contains(strings.Split(controllers, ","), "memory"):
			v1 = group
		}
	}
	return v1, v2
}

// groupDir returns where a group is found if the group top is mounted at a directory. A container
// may see its group as the top without knowing its path.
func groupDir(at, top, group string) string {
	if below, ok := strings.CutPrefix(group, strings.TrimSuffix(top, "/")+"/"); ok && !strings.HasPrefix(below, "..") {
		return path.Join(at, below)
	}
	return at
}

// value returns the number that follows a word at the beginning of a line. It is 0 without one, or
// if it says "max".
func value(root fs.FS, name, word string) int64 {
	for _, line := range lines(root, name) {
		if rest, ok := strings.CutPrefix(line, word); ok {
			number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			n, _ := strconv.ParseInt(number, 10, 64)
			return n
		}
	}
	return 0
}

func lines(root fs.FS, name string) []string {
	content, err := fs.ReadFile(root, name)
	if err != nil {
		return nil
	}
	return strings.Split(string(bytes.TrimSpace(content)), "\n")
}
