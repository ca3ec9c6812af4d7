package recovery

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	ms  = time.Millisecond
	sec = time.Second
)

// healthy returns a history in which a burst of 100 writes at 30 s does no harm. An ideal server
// needs 5 s for those writes.
func healthy() *History {
	h := &History{Load: Load{Rate: 20, Timeout: 2 * sec, Within: 20 * sec}, Capacity: 40, FaultsEnded: 30 * sec}
	for due := -window; due < 60*sec; due += 50 * ms {
		h.Steady = append(h.Steady, Write{due, 10 * ms, Succeeded})
		h.Probes = append(h.Probes, Probe{due, 5 * ms})
	}
	h.Bursts = slices.Repeat([]Write{{30 * sec, 2 * sec, Missed}}, 100)
	return h
}

type edit func(*History)

// every changes each nth write between two times.
func every(n int, from, to time.Duration, status Status, latency time.Duration) edit {
	return func(h *History) {
		for i := h.index(from); i < h.index(to); i += n {
			h.Steady[i] = Write{h.Steady[i].Due, latency, status}
		}
	}
}

func outage(from, to time.Duration) edit { return every(1, from, to, Missed, 2*sec) }

func probes(from, latency time.Duration) edit {
	return func(h *History) {
		for i := h.index(from); i < len(h.Probes); i++ {
			h.Probes[i].Latency = latency
		}
	}
}

// RECOVERY-3.
func TestJudge(t *testing.T) {
	collapse := outage(30*sec, time.Hour)
	for name, c := range map[string]struct {
		edits []edit
		want  Outcome
		says  string
	}{
		"no harm":             {nil, Recovered, "0.0 s after"},
		"an outage":           {[]edit{outage(30*sec, 37*sec)}, Recovered, "7.0 s after"},
		"a queue that drains": {[]edit{every(1, 30*sec, 34*sec, Succeeded, sec)}, Recovered, "4.0 s after"},
		"a relapse":           {[]edit{outage(33*sec, 40*sec)}, Recovered, "10.0 s after"},
		"just in time":        {[]edit{outage(30*sec, 50*sec)}, Recovered, "20.0 s after"},
		"a tenth fails":       {[]edit{every(10, 30*sec, time.Hour, Missed, 2*sec)}, Recovered, "90 of 100"},
		"a queue that stays":  {[]edit{every(1, 30*sec, time.Hour, Succeeded, sec)}, Degraded, "median 1s"},

		"a collapse":       {[]edit{collapse}, NotRecovered, "0 of 100"},
		"too late":         {[]edit{outage(30*sec, 51*sec)}, NotRecovered, "80 of 100"},
		"a slow collapse":  {[]edit{collapse, every(1, 30*sec, 40*sec, Succeeded, sec)}, NotRecovered, "0 of 100"},
		"one node rejects": {[]edit{every(3, 30*sec, time.Hour, Rejected, ms)}, NotRecovered, "67 of 100"},
		"an old outage":    {[]edit{collapse, outage(0, 20*sec)}, NotRecovered, "backlog of 101"},
		"a little noise":   {[]edit{collapse, probes(30*sec, 7*ms)}, NotRecovered, "0 of 100"},

		"a failing baseline":    {[]edit{collapse, outage(-sec, 0)}, Inconclusive, "even before"},
		"a slow baseline":       {[]edit{every(1, -window, 0, Succeeded, 1500*ms)}, Inconclusive, "even before"},
		"little capacity":       {[]edit{collapse, func(h *History) { h.Capacity = 30 }}, Inconclusive, "too little"},
		"a long backlog":        {[]edit{outage(10*sec, time.Hour)}, Inconclusive, "backlog of 501"},
		"the machine gets busy": {[]edit{collapse, probes(30*sec, 12*ms)}, Inconclusive, "busy"},
		"it was always busy":    {[]edit{collapse, probes(-window, 150*ms)}, Inconclusive, "busy"},
		"an incomplete burst":   {[]edit{func(h *History) { h.Bursts[0].Status = Skipped }}, Inconclusive, "not sent"},
	} {
		h := healthy()
		for _, edit := range c.edits {
			edit(h)
		}
		r, final := Judge(h)
		require.True(t, final, name)
		require.Equal(t, c.want, r.Outcome, "%s: %s", name, r.Explanation)
		require.Contains(t, r.Explanation, c.says, name)
	}
}

func TestAnUnfinishedHistoryIsNoViolation(t *testing.T) {
	for now := -window; now < 55*sec; now += sec {
		h := healthy()
		outage(30*sec, time.Hour)(h)
		every(1, now, time.Hour, Pending, 0)(h)
		for _, writes := range [][]Write{h.Steady, h.Steady[:h.index(now)]} {
			h.Steady = writes
			r, final := Judge(h)
			require.False(t, final, now)
			require.Equal(t, Inconclusive, r.Outcome, now)
		}
	}
}
