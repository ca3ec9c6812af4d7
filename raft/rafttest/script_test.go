package rafttest_test

import (
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft/rafttest"
)

// runScript runs a golden script, and returns its cluster.
func runScript(t *testing.T, path string) *rafttest.Cluster {
	var s rafttest.Script
	datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
		text, err := s.Run(d)
		require.NoError(t, err)
		return text
	})
	return s.Cluster()
}

// Goal: each script has its golden result. Method: run it and compare; -rewrite updates it.
func TestGoldenScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) { runScript(t, path) })
}
