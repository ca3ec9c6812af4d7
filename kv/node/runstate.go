package node

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// runState records whether the node is still serving, and lets any part of the node stop it.
type runState struct {
	id      env.NodeID
	stopped bool
	// failure is the first error that stopped the node.
	failure error
	// stop stops the whole node.
	stop   func()
	health *health.Monitor
}

// Stopped reports whether the node has stopped or failed.
func (s *runState) Stopped() bool { return s.stopped }

// Fail stops the node because of an error (NODE-2).
func (s *runState) Fail(err error) {
	if s.failure != nil {
		return
	}
	s.failure = err
	s.stop()
}

// ReadFailed handles an error from reading stored data. Damage does not stop the node (HEALTH-7).
func (s *runState) ReadFailed(err error) {
	if replica.IsDamage(err) {
		s.health.SetDamage(err)
		return
	}
	s.Fail(fmt.Errorf("%w; the node stops serving", err))
}

// StopMessage explains to a client why a stopped node does not serve it.
func (s *runState) StopMessage() string {
	if s.failure != nil {
		return fmt.Sprintf("node %d has stopped serving: %v", s.id, s.failure)
	}
	return fmt.Sprintf("node %d is stopping", s.id)
}
