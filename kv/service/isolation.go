package service

import (
	"sync"
	"sync/atomic"
	"time"
)

// cutOffGrace is how long a call may run on a node that is cut off. Its partition may still work,
// or the node may be about to notice that it is back.
const cutOffGrace = 300 * time.Millisecond

// isolation records whether the node is cut off from the majority of its cluster.
type isolation struct {
	// cutOff only changes while mu is held.
	cutOff atomic.Bool
	mu     sync.Mutex
	// pending are the calls to end and the connections to close if the node is cut off.
	pending map[*alarm]struct{}
}

// alarm is an action that runs once the node has been cut off for delay.
type alarm struct {
	delay  time.Duration
	action func()
	// timer is nil unless the node is cut off.
	timer *time.Timer
}

// arm starts or stops the timer.
func (a *alarm) arm(cutOff bool) {
	switch {
	case cutOff && a.timer == nil:
		a.timer = time.AfterFunc(a.delay, a.action)
	case !cutOff && a.timer != nil:
		a.timer.Stop()
		a.timer = nil
	}
}

// SetCutOff records whether the node is cut off. It does not block.
func (s *Service) SetCutOff(cutOff bool) {
	i := &s.isolation
	i.mu.Lock()
	defer i.mu.Unlock()
	i.cutOff.Store(cutOff)
	for a := range i.pending {
		a.arm(cutOff)
	}
}

// CutOff reports whether the node is cut off.
func (s *Service) CutOff() bool { return s.isolation.cutOff.Load() }

// WhenCutOff runs action whenever the node has been cut off for delay, until forget is called.
func (s *Service) WhenCutOff(delay time.Duration, action func()) (forget func()) {
	i, a := &s.isolation, &alarm{delay: delay, action: action}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.pending[a] = struct{}{}
	a.arm(i.cutOff.Load())
	return func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		delete(i.pending, a)
		a.arm(false)
	}
}
