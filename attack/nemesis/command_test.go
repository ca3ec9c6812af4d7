package nemesis

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

func TestCommandsRunAroundTheirFaults(t *testing.T) {
	f, failures := newFake(3), 2
	f.before = func(command string, _ uint64) error {
		if command == "add" && failures > 0 {
			failures--
			return errors.New("no quorum")
		}
		return nil
	}
	got := play(t, once(
		Fault{Kind: Command, Nodes: "1,2", Run: "drain", Undo: "fill"},
		Fault{Kind: Wipe, Nodes: "3", Before: "remove", After: "add"},
		Fault{Kind: Stop, Nodes: "2", Start: "v2"},
	), f.target(), time.Hour)
	require.NoError(t, got.Err)
	require.Equal(t, []string{
		"drain 1", "drain 2", "fill 1", "fill 2",
		"remove 3", "kill 3", "wipe 3", "add 3", "add 3", "add 3", "start 3",
		"stop 2", "upgrade to v2 2", "start 2",
	}, f.calls)
	require.Equal(t, verdict.Pass, got.outcome())
}

// NEMESIS-3 and NEMESIS-4.
func TestACommandThatFails(t *testing.T) {
	for failing, fault := range map[string]Fault{
		"run":    {Kind: Command, Nodes: "1", Run: "run"},
		"before": {Kind: Kill, Nodes: "1", Before: "before"},
		"undo":   {Kind: Command, Nodes: "1", Run: "run", Undo: "undo"},
	} {
		f := newFake(3)
		f.before = func(command string, _ uint64) error {
			if command == failing {
				return errors.New("exit status 1")
			}
			return nil
		}
		got := play(t, once(fault), f.target(), time.Hour)
		require.NotContains(t, f.calls, "kill 1")
		if failing == "undo" {
			require.ErrorContains(t, got.Err, "undoing a command: exit status 1")
		} else {
			require.NoError(t, got.Err)
			require.Equal(t, verdict.Vacuous, got.outcome(), failing)
		}
	}
}

func TestAnUpgradeTakesTheNodesInTurn(t *testing.T) {
	p := Plan{Nodes: 5, Tolerates: 2, HasLeader: true, For: time.Minute, Faults: []Fault{{Kind: Stop, Start: "v2"}}}
	upgraded := map[uint64]bool{}
	for s := range p.Schedules()[0] {
		require.Len(t, s.Nodes, 1)
		require.NotContains(t, upgraded, s.Nodes[0])
		upgraded[s.Nodes[0]] = true
		if len(upgraded) == p.Nodes {
			return
		}
	}
	t.Errorf("only the nodes %v were upgraded", upgraded)
}

func TestAOneWayPartitionHoldsOneDirectionOfAllConnections(t *testing.T) {
	out, in := relay.Link{From: 1, To: 2}, relay.Link{From: 2, To: 1}
	s := Step{Kind: Partition, Nodes: []uint64{1}, Mode: modeOutbound}
	require.Equal(t, map[relay.Link]relay.Rule{out: {Hold: relay.HoldForth}, in: {Hold: relay.HoldBack}}, s.linkRules(2))
	s.Mode = modeInbound
	require.Equal(t, map[relay.Link]relay.Rule{out: {Hold: relay.HoldBack}, in: {Hold: relay.HoldForth}}, s.linkRules(2))
}
