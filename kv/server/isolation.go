package server

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/node/control"
)

// watchIsolation diverts clients whenever the node is cut off, until the loop is closed.
func (s *Server) watchIsolation() {
	cutOff := false
	var poll func()
	poll = func() {
		if s.node.CutOff() != cutOff {
			cutOff = !cutOff
			s.setCutOff(cutOff)
		}
		time.AfterFunc(control.IsolationPoll, func() { s.loop.Post(poll) })
	}
	s.loop.Post(poll)
}

func (s *Server) setCutOff(cutOff bool) {
	if cutOff {
		s.log.Warn("this node cannot reach a majority of the cluster: sending its clients to other nodes")
	} else {
		s.log.Info("this node can reach a majority of the cluster again")
	}
	s.service.SetCutOff(cutOff)
	s.diversion.SetCutOff(cutOff)
}
