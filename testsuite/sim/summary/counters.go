package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

// outcomes are the numbers of operations or of transactions. Those that never left their client
// are not among the failed ones, or in the total.
type outcomes struct{ acknowledged, failed, unknown, neverSent int64 }

// outcomesOf reads the counters of a noun. The checkers separate their names by a period, and the
// simulation by a space.
func outcomesOf(e *verdict.Evidence, noun string) outcomes {
	of := func(outcome string) int64 { return e.Count(noun+"."+outcome) + e.Count(noun+" "+outcome) }
	neverSent := of("never sent")
	return outcomes{of("acknowledged"), of("failed") - neverSent, of("unknown"), neverSent}
}

func (o outcomes) total() int64 { return o.acknowledged + o.failed + o.unknown }

// String returns "" if there are none.
func (o outcomes) String() string {
	if o.total()+o.neverSent == 0 {
		return ""
	}
	text := fmt.Sprintf("%s checked: %s acknowledged, %s failed, %s with an unknown outcome",
		number(o.total()), number(o.acknowledged), number(o.failed), number(o.unknown))
	if o.neverSent > 0 {
		text += fmt.Sprintf("; %s more never left the client", number(o.neverSent))
	}
	return text
}

// faultsOf returns the kinds of faults that took effect, the most frequent first.
func faultsOf(e *verdict.Evidence) []verdict.Counter {
	happened, _ := matching(e, "fault ", " took effect")
	return happened
}

// matching returns the counters with a prefix and a suffix, without these. The positive ones are
// sorted by count, descending; the others by name.
func matching(e *verdict.Evidence, prefix, suffix string) (positive []verdict.Counter, zero []string) {
	for _, c := range e.Counters() {
		name, hasPrefix := strings.CutPrefix(c.Name, prefix)
		name, hasSuffix := strings.CutSuffix(name, suffix)
		switch {
		case !hasPrefix || !hasSuffix:
		case c.Count > 0:
			positive = append(positive, verdict.Counter{Name: name, Count: c.Count})
		default:
			zero = append(zero, name)
		}
	}
	slices.SortStableFunc(positive, func(a, b verdict.Counter) int { return cmp.Compare(b.Count, a.Count) })
	return positive, zero
}

func sum(counters []verdict.Counter) (n int64) {
	for _, c := range counters {
		n += c.Count
	}
	return n
}

// list joins the first counters, like "12 kill, 3 split, ...".
func list(counters []verdict.Counter, most int) string {
	var parts []string
	for _, c := range counters {
		parts = append(parts, number(c.Count)+" "+c.Name)
	}
	return first(parts, most)
}

func first(parts []string, most int) string {
	if len(parts) > most {
		parts = append(parts[:most:most], "...")
	}
	return strings.Join(parts, ", ")
}

// count returns a number with a noun, like "1 node" or "1,200 operations".
func count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%s %s", number(n), noun)
}

// number formats a number that is not negative, with separators of thousands.
func number(n int64) string {
	text := strconv.FormatInt(n, 10)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Width is the number of columns that summaries use. With the indentation of `go test -v`, they fit
// a terminal of 80.
const Width = 76

// Wrap breaks a line at spaces, so that it fits Width. The first line begins with prefix, and the
// others are indented as far.
func Wrap(prefix, text string) string {
	var lines []string
	line := prefix
	for word := range strings.FieldsSeq(text) {
		switch {
		case len(line) == len(prefix):
			line += word
		case len(line)+1+len(word) <= Width:
			line += " " + word
		default:
			lines = append(lines, line)
			line = strings.Repeat(" ", len(prefix)) + word
		}
	}
	return strings.Join(append(lines, line), "\n")
}
