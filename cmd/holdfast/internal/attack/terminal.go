package attack

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/attack/search"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// terminal shows the progress and the verdicts of runs (ATTACKCMD-2).
type terminal struct {
	streams *style.Streams
	live    *style.Live
	json    bool
}

func newTerminal(streams *style.Streams) *terminal {
	return &terminal{streams: streams, live: streams.Live()}
}

func (t *terminal) log(line string) {
	t.live.Erase()
	t.streams.Talk("%s", harmless(line))
}

func (t *terminal) progress(p engine.Progress) {
	if p.Phase == "starting" {
		t.live.Show(p.Phase, "         starting the cluster")
		return
	}
	t.live.Show(p.Phase, fmt.Sprintf("%6.1fs  %s: %s", p.Elapsed.Seconds(), p.Phase, operations(p.OK, p.Failed, p.Unknown)))
}

func operations(ok, failed, unknown int) string {
	return fmt.Sprintf("%s ok, %s failed, %s unknown", style.Count(int64(ok)), style.Count(int64(failed)), style.Count(int64(unknown)))
}

// summary is the JSON output for one run.
type summary struct {
	verdict.Verdict
	Summary      string            `json:"summary"`
	Explanations []string          `json:"explanations"`
	Coverage     map[string]string `json:"coverage"`
	Seed         uint64            `json:"seed"`
	OK           int               `json:"ok"`
	Failed       int               `json:"failed"`
	Unknown      int               `json:"unknown"`
	Dir          string            `json:"dir"`
	Recovery     *recovery.Report  `json:"recovery,omitempty"`
}

// finish prints the verdict of a run, and returns the error with which the command ends.
func (t *terminal) finish(res *engine.Result, err error) error {
	t.live.Erase()
	if err != nil {
		return explain(err)
	}
	return cmp.Or(t.show(res), exit.Ended(res.Verdict.Outcome))
}

// show prints the verdict of a run.
func (t *terminal) show(res *engine.Result) error {
	if t.json {
		s := summary{res.Verdict, res.Summary, append([]string{}, res.Explanations...), map[string]string{}, res.Seed, res.OK, res.Failed, res.Unknown, res.Dir, res.Recovery}
		for _, fact := range res.Coverage {
			s.Coverage[fact.Name] = fact.Value
		}
		return style.PrintJSON(t.streams.Out, s)
	}
	headline := t.streams.OutPaint().Judged(res.Verdict.Outcome == verdict.Pass, strings.ToUpper(res.Headline()))
	t.streams.Data("\n%s  (seed %d, %v; operations: %s)", headline, res.Seed,
		res.Took.Round(time.Second/10), operations(res.OK, res.Failed, res.Unknown))
	for _, paragraph := range append(res.Details(), res.Summary) {
		if paragraph != "" {
			t.streams.Data("\n%s", harmless(paragraph))
		}
	}
	for i, fact := range res.Coverage {
		if i == 0 {
			t.streams.Data("")
		}
		t.streams.Data("%-11s %s", fact.Name+":", harmless(fact.Value))
	}
	// The details have already explained a recovery that decided the verdict.
	if r := res.Recovery; r != nil && !strings.Contains(strings.Join(res.Details(), "\n"), r.Explanation) {
		t.streams.Data("%-11s %s", "recovery:", harmless(r.Explanation))
	}
	t.streams.Data("\nReport: %s", filepath.Join(res.Dir, engine.ReportFile))
	return nil
}

// summarize prints the counts of a search. With JSON, standard output has only the runs.
func (t *terminal) summarize(s *search.Summary) {
	say := t.streams.Data
	if t.json {
		say = t.streams.Talk
	}
	say("\n%s: %d passed, %d with a violation, %d unknown, %d inconclusive", plural.Of(s.Runs, "run"),
		s.Outcomes[verdict.Pass], s.Outcomes[verdict.Violated], s.Outcomes[verdict.Unknown], s.Outcomes[verdict.Vacuous])
	for _, f := range s.Findings {
		say("%5d  %s, first in %s", f.Runs, harmless(f.Fingerprint), f.Dir)
	}
}

// harmless escapes the control characters in a text, except for line ends and tabs (ATTACKCMD-3).
func harmless(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
