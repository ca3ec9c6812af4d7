package process

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
)

// wrappers are the names of the programs that only start servers. A side-by-side helper is "exe".
var wrappers = []string{"sh", "dash", "bash", "exe"}

// Terminate sends SIGTERM to the servers of the group, which are its topmost processes that are not
// shells. A shell would die at once, and take the server with it before that has cleaned up.
func (g *Group) Terminate() {
	if simulated, ok := g.tree.(interface{ Terminate() }); ok {
		simulated.Terminate()
		return
	}
	servers := findServers(g.PIDs())
	if len(servers) == 0 {
		_ = g.tree.Main().Signal(syscall.SIGTERM) // It may have ended.
	}
	for _, server := range servers {
		_ = server.Signal(syscall.SIGTERM) // It may have ended.
		_ = server.Release()
	}
}

// findServers needs parents to precede their children. It finds nothing without /proc.
func findServers(pids []int) (servers []*os.Process) {
	var belowWrappers []int
	for _, pid := range pids {
		// The handle is taken first, so that it cannot refer to a later process with the same ID.
		handle, err := os.FindProcess(pid)
		if err != nil {
			continue
		}
		name, parent := readProcess(pid)
		switch {
		case slices.Contains(belowWrappers, parent):
			belowWrappers = append(belowWrappers, pid)
		case name == "" || slices.Contains(wrappers, name):
		default:
			belowWrappers, servers = append(belowWrappers, pid), append(servers, handle)
			continue
		}
		_ = handle.Release()
	}
	return servers
}

// readProcess returns the name of a process and the ID of its parent, or "" if it has ended.
func readProcess(pid int) (name string, parent int) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	open, end := bytes.IndexByte(stat, '('), bytes.LastIndexByte(stat, ')')
	fields := bytes.Fields(stat[end+1:])
	if open < 0 || len(fields) < 2 {
		return "", 0
	}
	parent, _ = strconv.Atoi(string(fields[1]))
	return string(stat[open+1 : end]), parent
}
