package checker_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// Goal: operations from a file are shown with their index or line.
func TestTimelinesShowPositions(t *testing.T) {
	positions := []history.Position{{Line: 2, Index: 17, Indexed: true}, {Line: 4}}
	require.Equal(t, "why\n  :index 17  add(1)       ├──┤\n  line 4     count() = 0        ├──┤",
		checker.Explain(&objects.Finding{Why: "why", Operations: []objects.Operation{
			{Action: objects.Add, Number: 1, Call: 1, Return: 2, Position: positions[0]},
			{Action: objects.Count, Call: 3, Return: 4, Position: positions[1]},
		}}))

	h := &history.History{Positions: positions, Operations: []history.Operation{
		{ID: 1, Call: 1, Return: 2, Outcome: history.OK, Input: history.Input{Kind: history.Put, Key: "k", Value: "v"}},
		{ID: 2, Call: 3, Return: 4, Outcome: history.OK, Input: history.Input{Kind: history.Get, Key: "k"}},
	}}
	got := checker.ExplainKey(h, &linear.Check(h, linear.Options{}).Findings[0])
	require.Contains(t, got, "\n  :index 17  put \"v\"     ├──┤\n  line 4     get = none        ├──┤")
}

// Goal: a timeline fits on a screen. Method: a thousand overlapping reads with long results.
func TestTimelinesAreBounded(t *testing.T) {
	f := &objects.Finding{Why: "why"}
	for i := range int64(1000) {
		values := strings.Fields(strings.Repeat("élément ", 100))
		f.Operations = append(f.Operations, objects.Operation{Action: objects.Read, Values: values, Call: i + 1, Return: 2000 + i})
	}
	got := checker.Explain(f)
	require.Contains(t, got, "… 976 more operations …")
	require.LessOrEqual(t, strings.Count(got, "\n"), 25)
	for line := range strings.Lines(got) {
		require.LessOrEqual(t, utf8.RuneCountInString(line), 125)
	}
}

// Goal: long values that differ only near their end look different in a timeline.
func TestLongValuesShowTheirDifference(t *testing.T) {
	type row struct {
		Text    string
		Version int
	}
	got := judge(t, func(h *checker.History) {
		text := strings.Repeat("x", 100)
		h.Put("k", row{text, 1}).Done(nil)
		h.Put("k", row{text, 2}).Done(nil)
		h.Get("k").Saw(&row{text, 1}, nil)
	})
	require.Contains(t, got, `put "{Text:xxxxx…xx Version:2}"`)
	require.Contains(t, got, `get = "{Text:xxxxx…xx Version:1}"`)
}
