package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
)

const (
	// problemPoll is the interval at which the node is asked for its problems.
	problemPoll = 250 * time.Millisecond
	// remindEvery is the interval at which a lasting problem is logged again.
	remindEvery = time.Minute
)

// problemWatch passes the node's problems on to the log and to the readiness probes. It is owned by
// the loop.
type problemWatch struct {
	server *Server
	// logged has the current problems, and when each was last logged.
	logged map[health.Kind]time.Time
}

// watchProblems polls the node until the loop is closed.
func (s *Server) watchProblems() {
	w := &problemWatch{server: s, logged: map[health.Kind]time.Time{}}
	s.loop.Post(w.poll)
}

func (w *problemWatch) poll() {
	s := w.server
	if s.service.TakeOverloaded() {
		s.node.NoteRejectedCalls()
	}
	if s.service.TakeCongested() {
		s.node.NoteShedResponses()
	}
	if s.node.Damage() != nil {
		sleep.Wake(s.damaged)
	}
	s.node.SetShellProblems(s.certificateProblems())
	problems := s.node.Problems()
	stall := ""
	for _, kind := range health.Kinds {
		p := kind.Find(problems)
		w.log(kind, p)
		if p != nil && kind.State == health.Stalled {
			stall = "the node is stalled: " + p.Message
		}
	}
	s.probes.noteStall(stall)
	s.service.SetStall(stall)
	time.AfterFunc(problemPoll, func() { s.loop.Post(w.poll) })
}

// log logs that a problem has begun, lasts, or has ended. p is nil if the node does not have it.
func (w *problemWatch) log(kind health.Kind, p *kvpb.NodeProblem) {
	switch at, known := w.logged[kind]; {
	case p == nil && known:
		delete(w.logged, kind)
		w.server.log.Info("this node is no longer "+kind.State, "cause", kind.Cause)
	case p != nil && (!known || time.Since(at) >= remindEvery):
		w.logged[kind] = time.Now()
		w.server.log.Warn("this node is "+kind.State+": "+p.Message, "cause", kind.Cause)
	}
}

var (
	problemDesc = prometheus.NewDesc("holdfast_node_problem",
		"1 while this node is damaged, misconfigured, stalled, full, slow or overloaded for this cause, and otherwise 0.", []string{"state", "cause"}, nil)
	shedDesc = prometheus.NewDesc("holdfast_requests_shed_total",
		"Requests that were rejected because they had waited too long for their turn.", nil, nil)
	retriesDesc = prometheus.NewDesc("holdfast_request_retries_total",
		"Requests that a client sent again before this node had responded, and that were not executed again.", nil, nil)
	electionsDesc = prometheus.NewDesc("holdfast_elections_total",
		"New Raft terms that the replicas on this node have entered, including those of leadership transfers.", nil, nil)
)

// problemCollector reports the node's problems and their symptoms.
type problemCollector struct {
	server *Server
	// counters are the last ones that the node has reported.
	counters atomic.Pointer[node.Counters]
}

// Describe implements prometheus.Collector.
func (c *problemCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{problemDesc, shedDesc, retriesDesc, electionsDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector. If the node does not respond in time, its problems are
// unknown, and the counters keep their values.
func (c *problemCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	var problems []*kvpb.NodeProblem
	err := c.server.loop.Call(ctx, func() {
		problems = c.server.node.Problems()
		c.counters.Store(new(c.server.node.Counters()))
	})
	if counters := c.counters.Load(); counters != nil {
		ch <- prometheus.MustNewConstMetric(shedDesc, prometheus.CounterValue, float64(counters.Shed))
		ch <- prometheus.MustNewConstMetric(retriesDesc, prometheus.CounterValue, float64(counters.Retries))
		ch <- prometheus.MustNewConstMetric(electionsDesc, prometheus.CounterValue, float64(counters.Elections))
	}
	if err != nil {
		return
	}
	for _, kind := range health.Kinds {
		value := 0.0
		if kind.Find(problems) != nil {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(problemDesc, prometheus.GaugeValue, value, kind.State, kind.Cause)
	}
}
