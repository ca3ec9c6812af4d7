package recovery

import "time"

// Load describes a steady load of writes. Only Rate is required.
type Load struct {
	// Rate is the number of writes per second.
	Rate float64 `yaml:"rate"`
	// Size is the number of bytes in each value. The default is 15.
	Size int `yaml:"size"`
	// Timeout is the deadline of each write. The default is the timeout of the test.
	Timeout time.Duration `yaml:"timeout"`
	// Within is the time that the server has to recover after the last fault. The default is one
	// minute.
	Within time.Duration `yaml:"recover-within"`
}

// Status is what has become of a write.
type Status uint8

const (
	// Pending writes have not returned yet.
	Pending Status = iota
	// Succeeded writes were acknowledged before their deadline.
	Succeeded
	// Rejected writes have definitely failed, so the server has no more work with them.
	Rejected
	// Missed writes have timed out, or failed with an unknown outcome.
	Missed
	// Skipped writes were not sent, because the generator had run out of clients or files.
	Skipped
)

// Write is one write of the load.
type Write struct {
	Due, Latency time.Duration
	Status       Status
}

// Probe is one run of a fixed task that does not involve the server.
type Probe struct{ Due, Latency time.Duration }

// History is the record of a load. Its times count from the end of the baseline, so those of the
// baseline are negative. Its lists are in the order of the due times.
type History struct {
	Load Load
	// Capacity is a rate of writes that the server has reached before the baseline.
	Capacity float64
	// FaultsEnded is when the last fault ended.
	FaultsEnded time.Duration
	// Steady has the writes of the steady load, and Bursts the additional ones.
	Steady, Bursts []Write
	Probes         []Probe
	// LastError is the most recent error of a write, or "".
	LastError string
}
