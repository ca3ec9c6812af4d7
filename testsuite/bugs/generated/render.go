package generated

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/overlay"
)

const (
	switchesPackage = "github.com/holdfastdb/holdfast/testsuite/bugs/generated/switches"
	// switchesName is the name under which mutated files import that package.
	switchesName = "mutantSwitches"
)

// span is a range of bytes in a file.
type span struct{ start, end int }

// change puts a node of the syntax tree behind a switch, by adding text around it. In that text, $
// stands for package switches, and # for the number of the switch.
type change struct {
	span
	before, after string
	// comma, unless it is empty, is an operator that is replaced by a comma.
	comma span
}

// render returns the files that the mutants change, by their paths. Mutant i has the switch i. All
// code keeps its line numbers.
func render(mutants []*Mutant) map[string]string {
	switchesOf := make(map[*sourceFile][]int)
	for i, m := range mutants {
		switchesOf[m.source] = append(switchesOf[m.source], i)
	}
	files := make(map[string]string)
	for file, numbers := range switchesOf {
		// Changes nest like the nodes that they surround. Here the outer ones come first.
		slices.SortStableFunc(numbers, func(i, j int) int {
			a, b := mutants[i].change, mutants[j].change
			return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(b.end, a.end))
		})
		afterName := file.offset(file.syntax.Name.End())
		openings := []overlay.Splice{overlay.Insertion(afterName, fmt.Sprintf("; import %s %q", switchesName, switchesPackage))}
		var closings []overlay.Splice
		for _, number := range numbers {
			c := mutants[number].change
			expand := strings.NewReplacer("$", switchesName+".", "#", strconv.Itoa(number)).Replace
			openings = append(openings, overlay.Insertion(c.start, expand(c.before)))
			closings = append(closings, overlay.Insertion(c.end, expand(c.after)))
			if c.comma != (span{}) {
				openings = append(openings, overlay.Splice{Start: c.comma.start, End: c.comma.end, Text: ","})
			}
		}
		slices.Reverse(closings)
		files[file.path] = overlay.ApplySplices(file.text, append(closings, openings...))
	}
	return files
}
