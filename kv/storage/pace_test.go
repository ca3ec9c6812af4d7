package storage

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
)

// Goal: writes are slower the further compactions are behind, and never stop. Method: 10 MiB of
// writes at each depth.
func TestWritesSlowDownWhileCompactionsAreBehind(t *testing.T) {
	depth, slept := 0, time.Duration(0)
	p := pacer{depth: func() int { return depth }, sleep: func(d time.Duration) { slept += d }}
	for _, step := range []struct {
		depth int
		slept time.Duration
	}{
		{0, 0},
		{47, 0},
		{48, 10 * time.Millisecond},
		{72, 80 * time.Millisecond},
		{112, 2560 * time.Millisecond},
		{1000, 2560 * time.Millisecond},
	} {
		depth, slept = step.depth, 0
		for range 80 {
			p.wrote(paceBytes / 8)
		}
		require.Equal(t, step.slept, slept, "at depth %d", step.depth)
	}
}

// Goal: the depth reflects the engine's files. Method: overlapping flushes that are not compacted
// yet.
func TestDepthCountsOverlappingFiles(t *testing.T) {
	p, err := OpenPebble(t.TempDir(), Files(vfs.Default), PebbleOptions{})
	require.NoError(t, err)
	defer func() { require.NoError(t, p.Close()) }()
	require.Zero(t, p.pacer.depth())
	for range 3 {
		b := p.NewBatch()
		b.Set([]byte("a"), []byte("1"))
		b.Set([]byte("z"), []byte("1"))
		require.NoError(t, p.Apply(b))
		require.NoError(t, p.Flush())
	}
	require.Eventually(t, func() bool { return p.pacer.depth() == 3 }, 5*time.Minute, time.Millisecond)
}
