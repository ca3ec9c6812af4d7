package recovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/report"
)

// summary describes some writes. Its latencies are of those that succeeded.
type summary struct {
	writes, succeeded int
	median, p90       time.Duration
}

func summarize(writes []Write) summary {
	var latencies []time.Duration
	for _, w := range writes {
		if w.Status == Succeeded {
			latencies = append(latencies, w.Latency)
		}
	}
	slices.Sort(latencies)
	s := summary{writes: len(writes), succeeded: len(latencies)}
	if s.succeeded > 0 {
		s.median = latencies[s.succeeded/2]
		s.p90 = latencies[s.succeeded*9/10]
	}
	return s
}

func (s summary) share() float64 { return float64(s.succeeded) / float64(s.writes) }

func (s summary) String() string {
	text := fmt.Sprintf("%d of %d writes succeeded", s.succeeded, s.writes)
	if s.succeeded > 0 {
		text += fmt.Sprintf(" (median %v, p90 %v)", rounded(s.median), rounded(s.p90))
	}
	return text
}

func rounded(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }

// maxPeriods bounds the periods into which Facts divides the steady load.
const maxPeriods = 60

// Facts describes the load over time, for the report of a run.
func (h *History) Facts() []report.Fact {
	facts := []report.Fact{
		{Name: "load", Value: fmt.Sprintf("%v writes of %d bytes per second, with a timeout of %v", h.Load.Rate, h.Load.Size, h.Load.Timeout)},
		{Name: "capacity", Value: fmt.Sprintf("at least %.0f writes per second", h.Capacity)},
		{Name: "last fault", Value: fmt.Sprintf("ended at %.1f s", h.FaultsEnded.Seconds())},
	}
	if len(h.Bursts) > 0 {
		facts = append(facts, report.Fact{Name: "bursts", Value: summarize(h.Bursts).String()})
	}
	for period := range slices.Chunk(h.Steady, max(int(h.Load.Rate), len(h.Steady)/maxPeriods+1)) {
		facts = append(facts, report.Fact{Name: fmt.Sprintf("from %.1f s", period[0].Due.Seconds()), Value: summarize(period).String()})
	}
	return facts
}
