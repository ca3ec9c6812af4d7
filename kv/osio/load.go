package osio

import (
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

const (
	// fullReads is the disk read rate, in bytes per second, that counts as a load of 100 percent.
	// It is reached only if the working set does not fit in memory.
	fullReads = 16 << 20
	// defaultSpeed is the assumed speed of a network interface that reports none, in Mbit/s.
	defaultSpeed = 1000
)

// Meter measures how busy a node is. Its methods must not be called concurrently.
type Meter struct {
	root      fs.FS
	requested func() int64
	last      usage
}

// usage is the cumulative resource usage at a point in time.
type usage struct {
	at time.Time
	// processor is the CPU time of this process, and read is the number of bytes it has read from
	// disk.
	processor time.Duration
	read      int64
	// requested is the number of bytes that requests have read from files, whether from disk or
	// from the page cache.
	requested int64
	// sent are the bytes that the machine sent, by network interface.
	sent map[string]int64
}

// NewMeter returns a meter that starts now. requested returns how many bytes requests have read
// from files so far. Only that much counts as disk load, because compactions and restarts read the
// same amount no matter which node leads.
func NewMeter(requested func() int64) *Meter {
	m := &Meter{root: os.DirFS("/"), requested: requested}
	m.last = m.usage()
	return m
}

// Load returns the node's utilization since the last call, from 1 to 100 percent: the highest of
// its CPU, disk and network utilization. It is 0 if the system does not report it.
func (m *Meter) Load() int {
	now := m.usage()
	if now.processor == 0 {
		return 0
	}
	load := m.since(&now, runtime.GOMAXPROCS(0))
	m.last = now
	return min(max(int(100*load), 1), 100)
}

func (m *Meter) usage() usage {
	return usage{
		at: time.Now(), processor: processorTime(), read: value(m.root, "proc/self/io", "read_bytes:"),
		requested: m.requested(), sent: sentBytes(m.root),
	}
}

// since returns the load between the last usage and this one, where 1 is full.
func (m *Meter) since(now *usage, processors int) float64 {
	seconds := now.at.Sub(m.last.at).Seconds()
	if seconds <= 0 {
		return 0
	}
	read := min(now.read-m.last.read, now.requested-m.last.requested)
	load := max((now.processor-m.last.processor).Seconds()/float64(processors), float64(read)/fullReads)
	for name, sent := range now.sent {
		if before, known := m.last.sent[name]; known {
			load = max(load, float64(8*(sent-before))/1e6/float64(speed(m.root, name)))
		}
	}
	return load / seconds
}

// sentBytes reads what each network interface has sent, except the loopback. proc(5) describes the
// format.
func sentBytes(root fs.FS) map[string]int64 {
	sent := map[string]int64{}
	for _, line := range lines(root, "proc/net/dev") {
		name, counts, found := strings.Cut(strings.TrimSpace(line), ":")
		if fields := strings.Fields(counts); found && name != "lo" && len(fields) > 8 {
			sent[name], _ = strconv.ParseInt(fields[8], 10, 64)
		}
	}
	return sent
}

// speed returns the speed of a network interface in Mbit/s.
func speed(root fs.FS, name string) int64 {
	if s := value(root, "sys/class/net/"+name+"/speed", ""); s > 0 {
		return s
	}
	return defaultSpeed
}
