//go:build amd64 || arm64

package sandbox

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// statFields returns the fields of a stat file in /proc that follow the name, so the third field
// of proc_pid_stat(5) comes first. It returns none if the process or thread no longer exists.
func statFields(path string) [][]byte {
	text, _ := os.ReadFile(path)
	// The format is "pid (name) state parent ...", and the name may contain any character.
	return bytes.Fields(text[bytes.LastIndexByte(text, ')')+1:])
}

// readStat returns the state and the parent from a stat file in /proc. The state is 0 if the
// process or thread no longer exists.
func readStat(path string) (state byte, parent int) {
	fields := statFields(path)
	if len(fields) < 2 {
		return 0, 0
	}
	parent, _ = strconv.Atoi(string(fields[1]))
	return fields[0][0], parent
}

func parentOf(pid int) int {
	_, parent := readStat(fmt.Sprintf("/proc/%d/stat", pid))
	return parent
}

// readTree returns the children of each process. It scans /proc, because the file that lists them
// directly depends on the kernel's configuration.
func readTree() (map[int][]int, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	tree := map[int][]int{}
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			parent := parentOf(pid)
			tree[parent] = append(tree[parent], pid)
		}
	}
	return tree, nil
}

func onlyChild(pid int) (int, error) {
	tree, err := readTree()
	if err != nil {
		return 0, err
	}
	if len(tree[pid]) != 1 {
		return 0, fmt.Errorf("/proc shows %d children of the guard instead of the launcher", len(tree[pid]))
	}
	return tree[pid][0], nil
}

// descendants lists parents before their children.
func (p *Process) descendants() ([]int, error) {
	tree, err := readTree()
	if err != nil {
		return nil, err
	}
	select {
	case <-p.done: // The guard's ID may belong to another process by now.
		return nil, os.ErrProcessDone
	default:
	}
	pids := tree[p.guard]
	for i := 0; i < len(pids); i++ {
		pids = append(pids, tree[pids[i]]...)
	}
	if len(pids) == 0 {
		return nil, os.ErrProcessDone
	}
	return pids, nil
}

// signal sends a signal to one of the descendants, unless it has ended. The handle is taken before
// the parent is checked, so the signal cannot reach a later process with the same ID.
func (p *Process) signal(pid int, descendants []int, sig syscall.Signal) {
	handle, err := os.FindProcess(pid)
	if err != nil {
		return
	}
	if parent := parentOf(pid); parent == p.guard || slices.Contains(descendants, parent) {
		err := handle.Signal(sig)
		if err == nil && sig == syscall.SIGSTOP {
			stopThreads(pid)
		}
	}
	_ = handle.Release()
}

// stopThreads sends SIGSTOP to each thread of a process. The kernel gives a signal for the process
// to only one thread, which does not act on it while its call is postponed or blocked.
func stopThreads(pid int) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = syscall.Tgkill(pid, id, syscall.SIGSTOP) // The thread may have ended.
		}
	}
}

// pause repeats until a scan finds no process that was not already seen stopped before the scan,
// since a process that still runs can fork.
func (p *Process) pause(ctx context.Context) error {
	stopped := map[int]bool{}
	for {
		pids, err := p.descendants()
		if err != nil {
			return err
		}
		fresh := slices.DeleteFunc(slices.Clone(pids), func(pid int) bool { return stopped[pid] })
		if len(fresh) == 0 {
			return nil
		}
		for _, pid := range fresh {
			p.signal(pid, pids, syscall.SIGSTOP)
		}
		if !sleep.For(ctx, time.Millisecond) {
			return fmt.Errorf("waiting for process %d to stop: %w", fresh[0], context.Cause(ctx))
		}
		for _, pid := range fresh {
			stopped[pid] = hasStopped(pid)
		}
	}
}

// hasStopped reports whether a process that was sent SIGSTOP can no longer run.
func hasStopped(pid int) bool {
	dir := fmt.Sprintf("/proc/%d/task/", pid)
	threads, _ := os.ReadDir(dir)
	for _, thread := range threads {
		// A thread in state D stops before it leaves the kernel. Waiting for that could take
		// forever: the parent of a vfork remains in this state while its child is stopped.
		if state, _ := readStat(dir + thread.Name() + "/stat"); state == 'R' || state == 'S' {
			return false
		}
	}
	return true
}

func (p *Process) resume() error {
	pids, err := p.descendants()
	// Children go first, so that no parent finds its child stopped.
	for _, pid := range slices.Backward(pids) {
		p.signal(pid, pids, syscall.SIGCONT)
	}
	return err
}
