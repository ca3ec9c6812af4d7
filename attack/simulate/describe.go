package simulate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/internal/rerun"
	"github.com/holdfastdb/holdfast/internal/schedule"
)

// maxStallsShown is the number of stalls that a description has. It prefers the long ones.
const maxStallsShown = 20

// event is a fault or a stall that has happened.
type event struct {
	at   time.Duration
	text string
	// stack is empty for a fault.
	stack []string
}

// events returns the faults and the longest stalls of a run, in their order.
func events(course plan.Course) (events []event) {
	for _, f := range course.Faults {
		if f.Began > 0 {
			events = append(events, event{at: f.Began, text: fmt.Sprintf("%s, until %.3f s", f.Description, f.Ended.Seconds())})
		}
	}
	longest := slices.SortedStableFunc(slices.Values(course.Stalls), func(a, b plan.Stall) int { return cmp.Compare(b.For, a.For) })
	for _, stall := range longest[:min(len(longest), maxStallsShown)] {
		events = append(events, event{stall.Began, fmt.Sprintf("stall: a goroutine of node %d waits for %v", stall.Node, stall.For), stall.Stack})
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	return events
}

// describeEvents is events as text, with a few frames of each stall.
func describeEvents(course plan.Course) string {
	const maxFrames = 5
	var b strings.Builder
	for _, e := range events(course) {
		fmt.Fprintf(&b, "%8.3f s  %s\n", e.at.Seconds(), e.text)
		for _, frame := range e.stack[:min(len(e.stack), maxFrames)] {
			fmt.Fprintf(&b, "%14sin %s\n", "", frame)
		}
	}
	if more := len(course.Stalls) - maxStallsShown; more > 0 {
		fmt.Fprintf(&b, "%12sand %s, which %s lists\n", "", plural.Of(more, "shorter stall"), planFile)
	}
	return b.String()
}

// describeRun returns the sections that a report has for a simulation.
func describeRun(j *job, o *outcome) []report.Section {
	p := &j.Plan
	simulation := report.Section{Title: "Simulation", Facts: []report.Fact{
		{Name: "hash", Value: o.Hash},
		{Name: "packets take", Value: p.Physics.Latency.String()},
		{Name: "syncs take", Value: p.Physics.Sync.String()},
		{Name: "stalls", Value: fmt.Sprintf("%d, of up to %v", len(o.Course.Stalls), p.Physics.LongestStall)},
	}}
	for _, caveat := range o.caveats() {
		simulation.Facts = append(simulation.Facts, report.Fact{Name: "not simulated", Value: caveat})
	}
	course := report.Section{Title: "Faults and stalls"}
	if len(o.Course.Stalls) > maxStallsShown {
		course.Title = "Faults and the longest stalls"
	}
	for _, e := range events(o.Course) {
		course.Facts = append(course.Facts, report.Fact{
			Name: fmt.Sprintf("%.3f s", e.at.Seconds()), Value: strings.Join(append([]string{e.text}, e.stack...), "\nin "),
		})
	}
	// Importing Holdfast may have raised the versions of the server's dependencies.
	versions := report.Section{Title: "Versions", Facts: []report.Fact{{Name: "Go", Value: ownBuild().GoVersion}}}
	for _, m := range j.Modules {
		versions.Facts = append(versions.Facts, report.Fact{Name: m.Path, Value: cmp.Or(m.Version, "a directory")})
	}
	return slices.DeleteFunc([]report.Section{simulation, course, versions}, func(s report.Section) bool { return len(s.Facts) == 0 })
}

// command returns the shell command that runs the test with some seeds or a plan, and with further
// variables.
func (s *session) command(selected string, variables ...string) string {
	words := slices.Concat([]string{schedule.Variable + "=" + template.Quote(selected)}, variables, []string{"go", "test"})
	if tags := buildTags(); tags != "" {
		words = append(words, "-tags", template.Quote(tags))
	}
	words = append(words, "-run", template.Quote(rerun.Pattern(s.t.Name())), cmp.Or(strings.TrimSuffix(ownBuild().Path, ".test"), "."))
	for _, flag := range rerun.Flags() {
		words = append(words, template.Quote(flag))
	}
	return strings.Join(words, " ")
}
