//go:build linux || darwin

package supervise

import (
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// identity names a process. The start time distinguishes it from a later process with the same ID.
type identity struct {
	pid     int
	started int64
}

// process is a row of the system's process table.
type process struct {
	identity
	parent, group int
}

// family finds and signals the descendants of this process.
type family struct {
	// session is the session in which the command started.
	session int
	// command is the command's process ID until it has been reaped. group is its process group if
	// it has one of its own, else 0.
	command, group int
	// members are the processes of the last scan, each with the last signal that it was sent. They
	// stay members when their parents exit.
	members map[identity]syscall.Signal
	// excluded processes and their descendants are not members.
	excluded map[identity]syscall.Signal
}

func newFamily() *family {
	session, _ := unix.Getsid(0)
	return &family{session: session}
}

// add records the command.
func (f *family) add(pid int, ownGroup bool) {
	f.command = pid
	if ownGroup {
		f.group = pid
	}
}

// excludePresent excludes the descendants that exist now, such as those that a shell started before
// it executed this program.
func (f *family) excludePresent() {
	f.scan(false)
	f.excluded, f.members = f.members, nil
}

// scan returns the members. Parents come before their children, so that a script is signaled before
// it sees a child die and continues with its next line.
func (f *family) scan(spareDaemons bool) []process {
	table := processTable()
	children := map[int][]process{}
	for _, p := range table {
		children[p.parent] = append(children[p.parent], p)
	}
	var found []process
	members := map[identity]syscall.Signal{}
	var visit func(process)
	visit = func(p process) {
		_, visited := members[p.identity]
		if _, excluded := f.excluded[p.identity]; visited || excluded {
			return
		}
		members[p.identity] = f.members[p.identity]
		found = append(found, p)
		for _, child := range children[p.pid] {
			visit(child)
		}
	}
	for _, p := range children[os.Getpid()] {
		visit(p)
	}
	for _, p := range table {
		if _, known := f.members[p.identity]; known || f.group != 0 && p.group == f.group {
			visit(p)
		}
	}
	f.members = members
	return slices.DeleteFunc(found, func(p process) bool { return spareDaemons && f.isDaemon(p.pid) })
}

func (f *family) isDaemon(pid int) bool {
	session, err := unix.Getsid(pid)
	return err == nil && session != f.session
}

// signal sends a signal to each member that has not received it yet.
func (f *family) signal(s syscall.Signal, spareDaemons bool) {
	found := f.scan(spareDaemons)
	if len(found) == 0 && f.command != 0 { // the process table is not readable
		found = []process{{identity: identity{pid: f.command}}}
	}
	for _, p := range found {
		if f.members[p.identity] != s {
			f.members[p.identity] = s
			// A process that belongs to another user cannot be signaled. It is waited for all the
			// same.
			_ = syscall.Kill(p.pid, s)
			_ = syscall.Kill(p.pid, syscall.SIGCONT) // a suspended process could not act on the signal
		}
	}
}

// killAll kills all members and waits for them.
func (f *family) killAll() {
	for found := f.scan(false); len(found) > 0; found = f.scan(false) {
		for _, p := range found {
			_ = syscall.Kill(p.pid, syscall.SIGKILL)
			_, _ = syscall.Wait4(p.pid, nil, syscall.WNOHANG, nil)
		}
		time.Sleep(scanInterval)
	}
}
