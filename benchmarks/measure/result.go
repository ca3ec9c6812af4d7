package measure

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
)

// Result is what was measured of one store in one round.
type Result struct {
	// Round is when the round began.
	Round string `json:"round"`
	// Store is the name of the store.
	Store string `json:"store"`
	// Measured is put, get, pipelinedPut, pipelinedGet, limiterOnOne, limiterOnAll, apps, kube,
	// apiserver, failover, overload, growth, size, backup, watch or txn.
	Measured string `json:"measured"`
	// Workload is the name of the workload if Measured is apps, kube or apiserver.
	Workload string `json:"workload,omitempty"`
	// Keys and Clients are 0 where they do not matter.
	Keys      int `json:"keys,omitempty"`
	Clients   int `json:"clients,omitempty"`
	ValueSize int `json:"value_size"`
	// Note qualifies the values.
	Note string `json:"note,omitempty"`
	// Values are the figures, by the names below. Unknown ones are missing.
	Values map[string]float64 `json:"values"`
}

// Names of values.
const (
	opsPerSecond = "ops_per_s"
	medianMillis = "p50_ms"
	p99Millis    = "p99_ms"
	// serverMicros and clientMicros are CPU time for each operation.
	serverMicros = "server_cpu_us"
	clientMicros = "client_cpu_us"
	flushesPerOp = "flushes_per_op"
	// otherShare is the share of the CPUs that all other processes used.
	otherShare = "other_cpu_share"
	// downMillis is from a kill until all keys can be written, and ledShare is the share of the
	// shards that the killed server led.
	downMillis = "down_ms"
	ledShare   = "led_share"
	// memoryMB and diskMB are the memory and disk space of the largest server.
	memoryMB = "resident_mb"
	diskMB   = "disk_mb"
	// startMillis is from the start of a server until it serves.
	startMillis   = "start_ms"
	putsPerSecond = "puts_per_s"
	getsPerSecond = "gets_per_s"
	// putRate and getRate are operations per second with many keys, relative to those with few, or
	// during a backup, relative to those before it.
	putRate = "put_rate"
	getRate = "get_rate"
	// backupSeconds and backupRate describe a backup of an idle cluster, and busyBackupSeconds one
	// while clients put. p99Ratio is the latency of these puts, relative to that before the backup.
	backupSeconds     = "backup_s"
	backupRate        = "backup_mib_per_s"
	busyBackupSeconds = "busy_backup_s"
	p99Ratio          = "p99_ratio"
	restoreSeconds    = "restore_s"
	// getMillis, putMillis and eventMillis are median latencies without load, from the start of a
	// call.
	getMillis   = "get_ms"
	putMillis   = "put_ms"
	eventMillis = "event_ms"
	// othersCPU and watchedCPU are the servers' CPU time for a put to keys that nobody watches, and
	// to watched ones, relative to puts without any watch. The rates are puts per second, likewise.
	othersCPU   = "others_cpu"
	othersRate  = "others_rate"
	watchedCPU  = "watched_cpu"
	watchedRate = "watched_rate"
	// lateMillis is the longest time from the deadline of a key until a watch saw it expire.
	lateMillis = "late_ms"
	// waiterMillis is the time for each waiter of a lock, and servedShare is the share of the
	// waiters that got the lock before the measurement ended.
	waiterMillis = "waiter_ms"
	servedShare  = "served_share"
	// goodputShare is the rate of puts that meet their deadlines under overload, and offeredRatio
	// the rate that was offered, both relative to peakPerSecond. busyShare is the share of the CPUs
	// that all processes used meanwhile.
	goodputShare  = "goodput_share"
	offeredRatio  = "offered_ratio"
	peakPerSecond = "peak_per_s"
	busyShare     = "busy_cpu_share"
	// failedCalls is the number of calls for which the server gave up, including the warm-up.
	failedCalls = "failed_calls"
)

// ReadResults reads what --json wrote.
func ReadResults(in io.Reader) ([]Result, error) {
	var results []Result
	for d := json.NewDecoder(in); ; {
		var r Result
		switch err := d.Decode(&r); {
		case err == io.EOF:
			return results, nil
		case err == nil && r.mainColumn().value == "":
			err = fmt.Errorf("nothing is known about %q", cmp.Or(r.Workload, r.Measured))
			fallthrough
		case err != nil:
			return nil, fmt.Errorf("result %d: %w", len(results)+1, err)
		}
		results = append(results, r)
	}
}

// quantile returns the smallest value that is not below the given share of all: for 0.5 the median,
// the lower one if there are two.
func quantile[T any](sorted []T, share float64) T {
	return sorted[max(0, int(math.Ceil(share*float64(len(sorted))))-1)]
}

// values returns a figure of all results that have it, in ascending order.
func values(results []Result, name string) []float64 {
	var found []float64
	for _, r := range results {
		if v, ok := r.Values[name]; ok {
			found = append(found, v)
		}
	}
	slices.Sort(found)
	return found
}

// comparison is a figure of the reference and that of another store in the same round.
type comparison struct{ reference, other float64 }

func (c comparison) ratio() float64 { return c.reference / c.other }

// comparisons pairs a figure of each result with that of the reference in the same round with as
// many keys, for all that have both, in the ascending order of their ratios.
func comparisons(references, others []Result, name string) []comparison {
	var found []comparison
	for _, other := range others {
		for _, reference := range references {
			c := comparison{reference.Values[name], other.Values[name]}
			sameRound := reference.Round == other.Round && reference.Keys == other.Keys
			if sameRound && c.reference > 0 && c.other > 0 {
				found = append(found, c)
			}
		}
	}
	slices.SortFunc(found, func(a, b comparison) int { return cmp.Compare(a.ratio(), b.ratio()) })
	return found
}
