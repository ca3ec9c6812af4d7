package server

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
)

// beginRun records this run of the node, and passes it and the known runs of the peers to the
// transport (SRV-8). If they cannot be written or read, the node starts without protection against
// copies of its data.
func (s *Server) beginRun() {
	dir, address := s.dir.Path(), s.cfg.Members[s.cfg.Node]
	runs, moved, err := datadir.BeginRun(s.cfg.FS, dir, address, s.wal.Durable(), func() uint64 { return rand.Uint64() | 1 })
	switch {
	case errors.Is(err, datadir.ErrDamaged):
		s.log.Warn("cannot read the runs of this node, starting a new history", "dir", dir, "error", err)
	case err != nil:
		s.log.Warn("cannot record this run: the other nodes cannot tell this node from a copy of its data", "dir", dir, "error", err)
		return
	}
	s.peers.SetRun(runs, moved, s.wal.Durable)
	known, err := datadir.ReadPeerRuns(s.cfg.FS, dir)
	if err != nil {
		s.log.Warn("cannot read the saved runs of the peers", "dir", dir, "error", err)
	}
	if moved {
		// In a copy, the saved addresses are those of the original. They must not return with the next
		// start, which no longer counts as a move.
		for i := range known {
			known[i].Address = cmp.Or(s.cfg.Members[known[i].Node], known[i].Address)
		}
	}
	s.peers.SetPeerRuns(known)
}

// violationPause is the minimum interval between log lines about violations.
const violationPause = 10 * time.Second

// logViolation logs that the node has dropped a message that no member of a correct cluster sends.
// It is called on the loop.
func (s *Server) logViolation(what string) {
	if now := time.Now(); now.Sub(s.violation) >= violationPause {
		s.violation = now
		s.log.Error("dropped a message that contradicts the state of the cluster: a node has lost part of its data, or another process uses its id; "+
			"look for refused peers in the nodes' logs", "message", what)
	}
}

// compareSettings warns once if the cluster has other settings than this node was started with. It
// is called on the loop.
func (s *Server) compareSettings() {
	t := s.node.Table()
	if !s.cfg.SettingsGiven || s.compared || t == nil || !t.Bootstrapped() {
		return
	}
	s.compared = true
	if c := &t.Cluster; c.Partitions != s.cfg.Partitions || c.Replicas != cmp.Or(s.cfg.Replicas, c.Replicas) {
		s.log.Warn("--partitions and --replicas have no effect: they apply only when a cluster is created; "+
			"`holdfast cluster replicas N` changes the number of replicas",
			"partitions", c.Partitions, "replicas", c.Replicas, "given_partitions", s.cfg.Partitions, "given_replicas", s.cfg.Replicas)
	}
}
