package recovery

import (
	"fmt"
	"slices"
	"sort"
	"time"
)

const (
	// window is the length of the baseline, and of each period that is compared with it.
	window = 5 * time.Second
	// baselineShare of the writes must succeed in the baseline, and recoveredShare afterwards.
	baselineShare  = 0.98
	recoveredShare = 0.9
	// drainMargin is how many times longer than an ideal server a real one may take for a backlog.
	drainMargin = 3
	// probeNoise is added to the latencies of probes before they are compared. If their mean is
	// above maxProbe, the machine is too busy for a violation, however it was in the baseline.
	probeNoise = 2 * time.Millisecond
	maxProbe   = 100 * time.Millisecond
)

// Outcome says whether a server has recovered.
type Outcome string

const (
	// Recovered means that writes were about as fast as in the baseline again.
	Recovered Outcome = "recovered"
	// Degraded means that writes met their deadlines in the end, but remained slower.
	Degraded Outcome = "degraded"
	// NotRecovered means that writes still missed their deadlines in the end (RECOVERY-3).
	NotRecovered Outcome = "not-recovered"
	// Inconclusive means that the run allows no conclusion about the server.
	Inconclusive Outcome = "inconclusive"
)

// Report is the result of the check.
type Report struct {
	Outcome Outcome `json:"outcome"`
	// After is the time from the end of the last fault to the recovery, if the outcome is Recovered.
	After time.Duration `json:"after_ns"`
	// Explanation gives the figures behind the outcome.
	Explanation string `json:"explanation"`
}

func reportf(outcome Outcome, format string, args ...any) Report {
	return Report{Outcome: outcome, Explanation: fmt.Sprintf(format, args...)}
}

// Judge decides whether and when the server recovered. If final is false, the history is too short,
// and the load should go on.
func Judge(h *History) (r Report, final bool) {
	before := h.Steady[:h.index(0)]
	baseline := summarize(before)
	switch {
	case len(before) == 0 || slices.ContainsFunc(before, hasStatus(Pending)):
		return reportf(Inconclusive, "the load ended during its baseline"), false
	case baseline.share() < baselineShare || baseline.p90 > h.Load.Timeout/2:
		return reportf(Inconclusive, "the server did not carry the load even before the faults, when %v. "+
			"Lower the rate, or use a quieter machine%s", baseline, h.errorNote()), true
	case slices.ContainsFunc(h.Steady, hasStatus(Skipped)) || slices.ContainsFunc(h.Bursts, hasStatus(Skipped)):
		return reportf(Inconclusive, "some writes were not sent, because the load needed more than %d clients or ran out of files. "+
			"Lower the rates or the timeout", MaxClients), true
	}

	// Writes can meet their deadlines while a queue is still growing, so only a latency near that
	// of the baseline ends the check early.
	normal := min(max(3*baseline.p90, h.Load.Timeout/10), h.Load.Timeout/2)
	size := len(before)
	first := h.index(h.FaultsEnded)
	last := h.index(h.FaultsEnded + h.Load.Within)
	starts := normalWindows(h.Steady, size, normal)
	if i := sort.SearchInts(starts, first); i < len(starts) && starts[i] <= last {
		writes := h.Steady[starts[i]:][:size]
		after := writes[0].Due - h.FaultsEnded
		r = reportf(Recovered, "the server recovered %.1f s after the last fault. In the next %v, %v; before the faults, %v",
			after.Seconds(), window, summarize(writes), baseline)
		r.After = after
		return r, true
	}
	if last+size > len(h.Steady) || slices.ContainsFunc(h.Steady[last:][:size], hasStatus(Pending)) {
		return reportf(Inconclusive, "the load ended before the server had had %v to recover", h.Load.Within), false
	}
	end := summarize(h.Steady[last:][:size])
	figures := fmt.Sprintf("%v after the last fault, %v; before the faults, %v", h.Load.Within, end, baseline)
	if end.share() >= recoveredShare {
		return reportf(Degraded, "the server meets its deadlines, but has remained slow: %s", figures), true
	}

	// The backlog of earlier faults was gone when the server last worked normally.
	var lastNormal time.Duration
	if i := sort.SearchInts(starts, first-size); i > 0 {
		lastNormal = h.Steady[starts[i-1]].Due
	}
	backlog := h.backlog(lastNormal)
	if doubt := h.doubt(backlog); doubt != "" {
		return reportf(Inconclusive, "%s. The server may not be to blame, because %s", figures, doubt), true
	}
	return reportf(NotRecovered, "the server did not recover: %s. It had completed %.0f writes per second, so beside the load of %v "+
		"it needed about %.1f s for its backlog of %.0f writes%s", figures, h.Capacity, h.Load.Rate, backlog/(h.Capacity-h.Load.Rate), backlog, h.errorNote()), true
}

// doubt returns a reason why even a good server might not have recovered, or "" (RECOVERY-3).
func (h *History) doubt(backlog float64) string {
	drains := func(capacity, writes float64) bool { return (capacity-h.Load.Rate)*h.Load.Within.Seconds() > writes }
	if !drains(h.Capacity, drainMargin*backlog) {
		return fmt.Sprintf("it had only completed %.0f writes per second, which leaves too little beside the load of %v "+
			"for a backlog of %.0f writes. Lower the rate, or raise recover-within", h.Capacity, h.Load.Rate, backlog)
	}
	before := h.meanProbe(func(due time.Duration) bool { return due < 0 })
	after := h.meanProbe(func(due time.Duration) bool { return due >= h.FaultsEnded })
	// In the worst case, the server has slowed down as much as the probes.
	speed := float64(before+probeNoise) / float64(after+probeNoise)
	if after > maxProbe || !drains(h.Capacity*speed, backlog) {
		return fmt.Sprintf("the machine was busy: a fixed task took %v before the faults, and %v after them", rounded(before), rounded(after))
	}
	return ""
}

func (h *History) meanProbe(selected func(due time.Duration) bool) time.Duration {
	var sum, count time.Duration
	for _, p := range h.Probes {
		if selected(p.Due) {
			sum += p.Latency
			count++
		}
	}
	return sum / max(count, 1)
}

// backlog counts the writes since a time that the server may still have had to execute when the
// faults ended. A server need not notice that a caller has given up.
func (h *History) backlog(since time.Duration) (writes float64) {
	for _, w := range slices.Concat(h.Steady, h.Bursts) {
		answered := (w.Status == Succeeded || w.Status == Rejected) && w.Due+w.Latency <= h.FaultsEnded
		if w.Due >= since && w.Due <= h.FaultsEnded && !answered {
			writes++
		}
	}
	return writes
}

// index returns the number of steady writes that were due before a time.
func (h *History) index(at time.Duration) int {
	return sort.Search(len(h.Steady), func(i int) bool { return h.Steady[i].Due >= at })
}

func (h *History) errorNote() string {
	if h.LastError == "" {
		return ""
	}
	return ". The last error was: " + h.LastError
}

func hasStatus(s Status) func(Write) bool { return func(w Write) bool { return w.Status == s } }

// normalWindows returns the start of each sequence of size writes of which the first one, and
// recoveredShare of all, have succeeded within a latency.
func normalWindows(writes []Write, size int, latency time.Duration) (starts []int) {
	isNormal := func(w Write) bool { return w.Status == Succeeded && w.Latency <= latency }
	count := 0
	for i, w := range writes {
		if isNormal(w) {
			count++
		}
		start := i + 1 - size
		if start < 0 || !isNormal(writes[start]) {
			continue
		}
		if float64(count)/float64(size) >= recoveredShare {
			starts = append(starts, start)
		}
		count--
	}
	return starts
}
