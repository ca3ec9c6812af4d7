package rafttest_test

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/rafttest"
)

// Goal: the scripts take every kind of step of the specification that a core can take, and only the
// listed scripts go unchecked (TEST-7). Method: run all scripts, and add up their steps.
func TestScriptsTakeEveryKindOfStep(t *testing.T) {
	var unchecked []string
	scripts, steps, taken := 0, int64(0), map[string]int64{}
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		c := runScript(t, path)
		scripts++
		if !c.Checked() {
			unchecked = append(unchecked, filepath.Base(path))
		}
		for step, n := range c.Steps() {
			taken[step] += n
			steps += n
		}
	})
	t.Logf("%d of %d scripts are checked, and take %d steps: %v", scripts-len(unchecked), scripts, steps, taken)
	require.Equal(t, []string{"fast_backtracking.txt"}, unchecked)

	// Only a shell responds to clients.
	for _, step := range []string{"ServeRead", "ReportCommit"} {
		require.Contains(t, taken, step)
		delete(taken, step)
	}
	for step, n := range taken {
		require.Positive(t, n, "no script takes the step %s", step)
	}
}

// Goal: a rejected step is a violation that names its rule (TEST-7). Method: forge a vote, which no
// other invariant notices.
func TestRejectedStepIsAViolation(t *testing.T) {
	for _, checked := range []bool{true, false} {
		cfg := rafttest.DefaultConfig(3)
		cfg.PreVote = false
		c, err := rafttest.New(cfg)
		require.NoError(t, err)
		if !checked {
			c.SkipSpecification()
		}
		c.Tick(1)
		c.Receive(raft.Message{Type: raft.MsgVoteResp, Group: 1, From: 2, To: 1, Term: 1})
		require.Equal(t, raft.Leader, c.Raft(1).Role())
		if checked {
			require.ErrorContains(t, c.Err(), "specification/BecomeLeader/votes-sent: replica 1 takes the step")
		} else {
			require.NoError(t, c.Err())
		}
	}
}
