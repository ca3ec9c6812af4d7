package supervise

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func executable() (string, error) { return os.Executable() }

// adoptOrphans does nothing: on macOS, orphans always become children of launchd.
func adoptOrphans() {}

// commandAttributes put the command into its own process group, by which its orphans can be found,
// unless that would take the terminal away from it.
func commandAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: !hasTerminal()}
}

// processTable returns the processes that this process can see.
func processTable() (table []process) {
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for i := range all {
		p := &all[i]
		table = append(table, process{
			identity: identity{pid: int(p.Proc.P_pid), started: p.Proc.P_starttime.Nano()},
			parent:   int(p.Eproc.Ppid), group: int(p.Eproc.Pgid),
		})
	}
	return table
}
