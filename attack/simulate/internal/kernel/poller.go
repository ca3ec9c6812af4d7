//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// The results that package internal/poll expects.
const (
	pollReady = iota
	pollClosing
	pollTimeout
)

// poller is what the network poller knows about a socket. Like that of the runtime, it reports
// changes and not states.
type poller struct {
	reader, writer waiter
	// evicted is set once the socket is being closed.
	evicted bool
}

// waiter is the one goroutine that may be waiting to read, or to write.
type waiter struct {
	// ready is set if the state of the socket has changed since the last attempt.
	ready bool
	// deadline is 0 if there is none.
	deadline time.Duration
	wakeups  chan struct{}
	timer    *time.Timer
}

func (w *waiter) wake() {
	w.ready = true
	w.interrupt()
}

// interrupt makes the goroutine look at its deadline and its socket again.
func (w *waiter) interrupt() {
	if w.wakeups != nil {
		sleep.Wake(w.wakeups)
	}
}

func (p *poller) wakeAll() {
	p.reader.wake()
	p.writer.wake()
}

// waiter returns the waiter for the mode 'r' or 'w'.
func (p *poller) waiter(mode int) *waiter {
	if mode == 'r' {
		return &p.reader
	}
	return &p.writer
}

func (s *socket) pollError(w *waiter) int {
	switch {
	case s.evicted:
		return pollClosing
	case w.deadline != 0 && w.deadline <= s.world.now():
		return pollTimeout
	}
	return pollReady
}

// PollReset is called before each attempt to read or write.
func (w *World) PollReset(fd uintptr, mode int) int {
	s := w.sockets[fd]
	if s == nil {
		return pollReady // The attempt fails.
	}
	s.waiter(mode).ready = false
	return s.pollError(s.waiter(mode))
}

// PollWait waits until another attempt is worthwhile.
func (w *World) PollWait(fd uintptr, mode int) int {
	enter()
	defer leave()
	for {
		if p := caller(); p != nil && p.Dead {
			select {}
		}
		s := w.sockets[fd]
		if s == nil {
			return pollReady
		}
		waiting := s.waiter(mode)
		if result := s.pollError(waiting); result != pollReady || waiting.ready {
			waiting.ready = false
			return result
		}
		waiting.block(w.now())
	}
}

func (w *waiter) block(now time.Duration) {
	if w.wakeups == nil {
		w.wakeups = make(chan struct{}, 1)
	}
	if w.deadline == 0 {
		<-w.wakeups
		return
	}
	if w.timer == nil {
		w.timer = time.AfterFunc(w.deadline-now, w.interrupt)
	} else {
		w.timer.Reset(w.deadline - now)
	}
	<-w.wakeups
	w.timer.Stop()
}

// PollSetDeadline sets a deadline in d nanoseconds, or none if d is 0. The mode may be 'r'+'w'.
func (w *World) PollSetDeadline(fd uintptr, d int64, mode int) {
	enter()
	defer leave()
	s := w.sockets[fd]
	if s == nil {
		return
	}
	var deadline time.Duration
	if d != 0 {
		const century = 100 * 365 * 24 * time.Hour
		deadline = w.now() + max(0, min(time.Duration(d), century))
		if deadline == 0 {
			deadline = -1
		}
	}
	for _, one := range []int{'r', 'w'} {
		if mode == one || mode == 'r'+'w' {
			s.waiter(one).deadline = deadline
			s.waiter(one).interrupt()
		}
	}
}

// PollUnblock ends the waits for a socket that is being closed.
func (w *World) PollUnblock(fd uintptr) {
	enter()
	defer leave()
	if s := w.sockets[fd]; s != nil {
		s.evicted = true
		s.wakeAll()
	}
}
