package interp_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/lang"
)

// election is a single election among nodes 1 to 8. A set of nodes is a bit mask.
const election = `
(sort Node) (sort Set)
(function none () Node)
(function member (Node Set) Bool)
(axiom nobody (forall ((s Set)) (not (member none s))))
(axiom inhabited (forall ((s Set)) (exists ((n Node)) (member n s))))
(define Follower () Int 0)
(define Leader () Int (+ Follower 3))
(var vote ((n Node)) Node none)
(var role ((n Node)) Int Follower)
(var leaders () Int 0)
(ghost voters ((n Node)) Bool false)
(step Vote ((n Node) (c Node))
  (guard once (= (vote n) none))
  (guard somebody (distinct c none))
  (set (vote n) c))
(step Win ((c Node) (q Set))
  (guard votes (forall ((n Node)) (=> (member n q) (= (vote n) c))))
  (set (role c) Leader) (set leaders (+ leaders 1)) (set (voters ?n) (member ?n q)))`

func electionBackground() interp.Background {
	var members [8]interp.Value
	return interp.Background{
		Functions: map[string]interp.Function{
			"none":   func(_, _, _ interp.Value) interp.Value { return -1 },
			"member": func(n, s, _ interp.Value) interp.Value { return interp.Bool(n > 0 && s>>(n-1)&1 == 1) },
		},
		Ranges: map[string]interp.Range{"member": func(_, s, _ interp.Value) []interp.Value {
			list := members[:0]
			for n := range interp.Value(8) {
				if s>>n&1 == 1 {
					list = append(list, n+1)
				}
			}
			return list
		}},
	}
}

func parse(t testing.TB, text string) *lang.Spec {
	t.Helper()
	s, err := lang.Parse("test.spec", text)
	require.NoError(t, err)
	return s
}

func compile(t testing.TB, text string) *interp.Program {
	t.Helper()
	p, err := interp.Compile(parse(t, text))
	require.NoError(t, err)
	return p
}

// Goal: a step is taken exactly if its guards hold (INTERP-2). Method: run an election, with
// rejected steps in between.
func TestTakeAppliesAStepOrNamesTheFirstFalseGuard(t *testing.T) {
	p := compile(t, election)
	m, vote, win := p.Start(electionBackground()), p.Step("Vote"), p.Step("Win")
	require.Equal(t, []*interp.Step{vote, win}, p.Steps())
	require.Equal(t, "Win", win.Name())
	require.EqualValues(t, -1, m.Get(p.Variable("vote"), 1))

	require.Equal(t, "somebody", m.Take(vote, 1, -1))
	require.Empty(t, m.Take(vote, 1, 2))
	require.Equal(t, "once", m.Take(vote, 1, -1))
	require.Equal(t, "once", m.Take(vote, 1, 3))
	require.EqualValues(t, 2, m.Get(p.Variable("vote"), 1))

	require.Equal(t, "votes", m.Take(win, 2, 0b11))
	require.Zero(t, m.Get(p.Variable("leaders")))
	require.Empty(t, m.Take(vote, 2, 2))
	require.Empty(t, m.Take(win, 2, 0b11))
	require.EqualValues(t, 1, m.Get(p.Variable("leaders")))
	require.EqualValues(t, 3, p.Constant("Leader"))
	require.EqualValues(t, 3, m.Get(p.Variable("role"), 2))
}

// Goal: Take does not allocate (INTERP-4). Method: count the allocations of a step that has a
// quantifier and overwrites entries, and of a rejected step.
func TestTakeDoesNotAllocate(t *testing.T) {
	p := compile(t, election)
	m, vote, win, role := p.Start(electionBackground()), p.Step("Vote"), p.Step("Win"), p.Variable("role")
	require.Empty(t, m.Take(vote, 1, 1))
	require.Zero(t, testing.AllocsPerRun(100, func() {
		m.Take(win, 1, 0b1)
		m.Take(win, 1, 0b11)
		m.Get(role, 1)
	}))
}

// Goal: Holds can confirm and refute an axiom, and is never vacuous. Method: two axioms, of which
// one is false for the empty set; then missing parts.
func TestHoldsEvaluatesAxiomsOverDomains(t *testing.T) {
	s, b := parse(t, election), electionBackground()
	domains := map[string][]interp.Value{"Node": {1, 2}, "Set": {0, 1, 2, 3}}
	for axiom, want := range map[string]bool{"nobody": true, "inhabited": false} {
		holds, err := interp.Holds(s, axiom, b, domains)
		require.NoError(t, err)
		require.Equal(t, want, holds, axiom)
	}
	_, err := interp.Holds(s, "other", b, domains)
	require.EqualError(t, err, "test.spec has no axiom other")
	_, err = interp.Holds(s, "nobody", b, nil)
	require.EqualError(t, err, "test.spec:5: the domain of the sort Set is empty")
	_, err = interp.Holds(s, "nobody", interp.Background{}, domains)
	require.EqualError(t, err, "the background of test.spec lacks the function none")
}
