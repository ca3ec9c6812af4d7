package measure

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// ticksPerSecond is the unit of CPU time in /proc, on every architecture.
const ticksPerSecond = 100

// usage is what has been used since the processes or the machine started.
type usage struct {
	at time.Time
	// serverCPU, clientCPU and allCPU are in seconds; allCPU covers all processes.
	serverCPU, clientCPU, allCPU float64
	// flushes counts the flushes of the whole disk, and is -1 if unknown.
	flushes float64
}

func readUsage(servers []*process, dir string) usage {
	u := usage{at: time.Now(), allCPU: machineCPU(), flushes: diskFlushes(dir)}
	// The children of this process are the servers, so their time is not the clients'.
	u.clientCPU, _ = processCPU(os.Getpid())
	for _, s := range servers {
		// Redis forks a child to rewrite its log.
		own, children := processCPU(s.cmd.Process.Pid)
		u.serverCPU += own + children
	}
	return u
}

// residentMB is the resident memory of the largest server.
func residentMB(servers []*process) float64 { return largestMB(servers, "VmRSS") }

// peakResidentMB is the most resident memory that a server has had.
func peakResidentMB(servers []*process) float64 { return largestMB(servers, "VmHWM") }

func largestMB(servers []*process, field string) float64 {
	largest := 0.0
	for _, s := range servers {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.cmd.Process.Pid))
		_, resident, _ := strings.Cut(string(status), "\n"+field+":")
		largest = max(largest, sum(strings.Fields(resident), 0)*1024/1e6)
	}
	return largest
}

// storedMB is the disk space of the largest data directory.
func storedMB(nodes []Node) float64 {
	largest := 0.0
	for _, n := range nodes {
		blocks := int64(0)
		_ = filepath.WalkDir(n.Dir, func(path string, _ fs.DirEntry, _ error) error {
			var info syscall.Stat_t
			if syscall.Lstat(path, &info) == nil { // servers remove files meanwhile
				blocks += info.Blocks
			}
			return nil
		})
		largest = max(largest, float64(blocks)*512/1e6)
	}
	return largest
}

// processCPU returns the CPU seconds of a process, and those of its children that have ended.
func processCPU(pid int) (own, children float64) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(stat), ") ") // the name before it may contain spaces
	fields := strings.Fields(rest)
	return sum(fields, 11, 12) / ticksPerSecond, sum(fields, 13, 14) / ticksPerSecond
}

// machineCPU does not count idle time and waiting for disks.
func machineCPU() float64 {
	stat, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(stat), "\n")
	return sum(strings.Fields(line), 1, 2, 3, 6, 7, 8) / ticksPerSecond
}

// diskFlushes returns the flushes of the disk below a directory, -1 if it has none of its own, as
// in memory or on some network and container file systems.
func diskFlushes(dir string) float64 {
	var info syscall.Stat_t
	if syscall.Stat(dir, &info) != nil {
		return -1
	}
	device := fmt.Sprintf("/sys/dev/block/%d:%d/", info.Dev>>8&0xfff, info.Dev&0xff|info.Dev>>12&^0xff)
	if _, err := os.Stat(device + "partition"); err == nil {
		device += "../" // flushes are counted for whole disks
	}
	stat, err := os.ReadFile(device + "stat")
	if err != nil {
		return -1
	}
	return sum(strings.Fields(string(stat)), 15)
}

// sum adds the numbers at these places; those that do not exist are 0.
func sum(fields []string, places ...int) (total float64) {
	for _, i := range places {
		if i < len(fields) {
			n, _ := strconv.ParseFloat(fields[i], 64)
			total += n
		}
	}
	return total
}
