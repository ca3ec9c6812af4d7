package server

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// heartbeatEvery is the interval at which the event loop is checked. The interval is shorter
	// until the node is ready.
	heartbeatEvery        = time.Second
	heartbeatEveryAtStart = 200 * time.Millisecond
	// hungAfter is how long the loop may be unresponsive before /livez fails.
	hungAfter = 10 * time.Second
)

// probes serves /livez and /readyz (SRV-10) without waiting for the event loop. The zero value
// describes a node that is starting.
type probes struct {
	mu sync.Mutex
	// beat is when the event loop last responded, or zero if it is not running yet.
	beat time.Time
	// waitsFor is what the node was waiting for at that time in order to become ready.
	waitsFor string
	// stall is why the node is stalled, or "".
	stall string
	// refusal is Server.etcdRefusal, or nil before the ports serve. It is asked at each probe,
	// since a refusal comes right after the start, when a rolling update is waiting for the node.
	refusal func() string
	// ended is why the node has stopped serving, or "" while it serves.
	ended string
}

// watch checks the event loop periodically until the loop is closed.
func (p *probes) watch(s *Server) {
	p.mu.Lock()
	p.refusal = s.etcdRefusal
	p.mu.Unlock()
	p.note("the event loop has not answered yet")
	var beat func()
	beat = func() {
		every, waitsFor := heartbeatEvery, s.node.WaitsFor()
		p.note(waitsFor)
		if waitsFor != "" {
			every = heartbeatEveryAtStart
		}
		time.AfterFunc(every, func() { s.loop.Post(beat) })
	}
	s.loop.Post(beat)
}

func (p *probes) note(waitsFor string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beat, p.waitsFor = time.Now(), waitsFor
}

func (p *probes) noteStall(why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stall = why
}

// end records that the node has stopped serving, and why.
func (p *probes) end(why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended == "" {
		p.ended = why
	}
}

// unready returns why the node is not ready, or "" if it is.
func (p *probes) unready() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.ended != "":
		return p.ended
	case p.beat.IsZero():
		return "the node is opening its data"
	case p.refusal != nil:
		return cmp.Or(p.stall, p.refusal(), p.waitsFor)
	}
	return cmp.Or(p.stall, p.waitsFor)
}

// hung describes how long the event loop has been unresponsive, or returns "" if it is responsive.
// A node that is starting or stopping counts as alive, because a restart would not make it faster.
func (p *probes) hung() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if silent := time.Since(p.beat); !p.beat.IsZero() && p.ended == "" && silent >= hungAfter {
		return fmt.Sprintf("the event loop has not answered for %v", silent.Truncate(time.Second))
	}
	return ""
}

// live serves /livez.
func (p *probes) live(w http.ResponseWriter, _ *http.Request) { answer(w, "alive", p.hung()) }

// ready serves /readyz.
func (p *probes) ready(w http.ResponseWriter, _ *http.Request) { answer(w, "ready", p.unready()) }

// answer responds with one line: the good state, or else the problem with status 503.
func answer(w http.ResponseWriter, good, problem string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	if problem != "" {
		w.WriteHeader(http.StatusServiceUnavailable)
		good = "not " + good + ": " + problem
	}
	_, _ = io.WriteString(w, good+"\n")
}
