package checker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// The bounds of a timeline: its rows, and the columns of each part of a row.
const (
	maxRows       = 24
	maxPlaceWidth = 32
	maxTextWidth  = 72
	maxBarsWidth  = 2 * maxRows
)

// bar is an operation in a timeline.
type bar struct {
	// place says where the operation is in the test or in its file. It may be empty.
	place, text string
	// call and ret are event numbers. An operation without a response returns at history.Never.
	call, ret int64
}

// timeline draws operations over time, one per row, in the order of their calls. If there are too
// many, it omits the ones in the middle.
func timeline(bars []bar) string {
	bars = slices.SortedFunc(slices.Values(bars), func(a, b bar) int { return cmp.Compare(a.call, b.call) })
	omitted := max(0, len(bars)-maxRows)
	if omitted > 0 {
		bars = slices.Delete(bars, maxRows/2, maxRows/2+omitted)
	}
	var events []int64
	var placeWidth, textWidth int
	for i := range bars {
		b := &bars[i]
		events = append(events, b.call)
		if b.ret != history.Never {
			events = append(events, b.ret)
		}
		b.place, b.text = clip(b.place, maxPlaceWidth), clip(b.text, maxTextWidth)
		placeWidth = max(placeWidth, utf8.RuneCountInString(b.place))
		textWidth = max(textWidth, utf8.RuneCountInString(b.text))
	}
	slices.Sort(events)
	step := min(3, maxBarsWidth/max(1, len(events)))
	column := func(event int64) int {
		at, _ := slices.BinarySearch(events, event)
		return at * step
	}
	var out strings.Builder
	for i, b := range bars {
		if omitted > 0 && i == maxRows/2 {
			fmt.Fprintf(&out, "  … %s …\n", plural.Of(omitted, "more operation"))
		}
		if placeWidth > 0 {
			fmt.Fprintf(&out, "  %-*s", placeWidth, b.place)
		}
		from, to, end := column(b.call), column(b.ret), "┤"
		if b.ret == history.Never {
			end = "┄"
		}
		fmt.Fprintf(&out, "  %-*s  %*s├%s%s\n", textWidth, b.text, from, "", strings.Repeat("─", max(0, to-from-1)), end)
	}
	return strings.TrimSuffix(out.String(), "\n")
}

// clip fits a text on one line of the given width. It keeps both ends, since the end of a row has
// the result of an operation, or the line number of a place.
func clip(text string, width int) string {
	runes := []rune(strings.ReplaceAll(text, "\n", " "))
	if len(runes) <= width {
		return string(runes)
	}
	head := width / 2
	return string(runes[:head]) + "…" + string(runes[len(runes)-(width-head-1):])
}
