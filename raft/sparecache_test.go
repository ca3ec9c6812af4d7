package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Claim: the cache keeps the entries that the state machine or a follower still needs, and
// otherwise shrinks to SpareCacheBytes. Method: a leader applies entries before and after its
// slower follower has them, and after that follower has gone silent.
func TestCacheShrinksOnceEntriesAreNotNeeded(t *testing.T) {
	const spare = 4 * entryOverhead
	s := leading(t, 3, func(c *Config) { c.SpareCacheBytes, c.CheckQuorum = spare, false })
	commit := func() (first uint64) {
		first = s.LastIndex() + 1
		s.mustPropose(10)
		s.flush()
		s.ackAll(2)
		return first
	}
	cached := func(index uint64) bool {
		s.check()
		_, ok := s.Slice(index, index, 1)
		return ok
	}
	s.ackAll(3)
	first := commit()
	s.SetApplied(first)
	require.True(t, cached(first), "replica 3 lacks it")
	s.ackAll(3)
	s.SetApplied(first + 1)
	require.False(t, cached(first+1))
	require.True(t, cached(first+2), "it is not applied")
	s.SetApplied(s.Commit())
	require.LessOrEqual(t, s.Status().CacheBytes, spare)
	require.True(t, cached(s.LastIndex()))

	s.now += s.cfg.ElectionTimeout
	commit()
	s.SetApplied(s.Commit())
	require.LessOrEqual(t, s.Status().CacheBytes, spare)
}
