package replica

import (
	"errors"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/kv/watch"
	"github.com/holdfastdb/holdfast/raft"
)

// watchSource implements watch.Log and watch.Host for a replica.
type watchSource struct {
	*core
	machine.Journal
	state *machineState
	usage *logUsage
	log   LogReader
	host  jobHost
}

func (s *watchSource) FirstIndex() uint64                 { return s.raft.FirstIndex() }
func (s *watchSource) Flushed() uint64                    { return s.usage.lastFlush().index }
func (s *watchSource) Applied() uint64                    { return s.state.applied }
func (s *watchSource) VersionBases() machine.VersionBases { return s.state.bases }
func (s *watchSource) IsLeader() bool                     { return s.raft.Role() == raft.Leader }
func (s *watchSource) Now() env.Instant                   { return s.now }
func (s *watchSource) Submit(job env.Job)                 { s.host.Submit(env.LaneFetch, job) }

func (s *watchSource) Cached(lo, hi uint64, maxBytes int) ([]raft.Entry, bool) {
	return s.raft.Slice(lo, hi, maxBytes)
}

func (s *watchSource) Read(lo, hi uint64, maxBytes int) ([]raft.Entry, error) {
	entries, err := s.log.ReadEntries(s.group, lo, hi, maxBytes)
	if errors.Is(err, wal.ErrStopped) {
		err = watch.ErrLogStopped
	}
	return entries, err
}

// DropOf returns the Drop that a read would get for the reason why a watch was dropped.
func DropOf(why watch.Reason) Drop {
	if why == watch.NotLeader {
		return NotLeader
	}
	return Stopped
}
