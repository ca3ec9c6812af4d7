package generated

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Operator is a kind of mutation.
type Operator string

// The operators are the slips that people make most often.
const (
	DropOperand     Operator = "drop the operand"
	MoveBound       Operator = "move the bound of"
	DeleteStatement Operator = "delete"
	OmitField       Operator = "omit the field"
	IgnoreError     Operator = "ignore the error in"
)

// Mutant is one small change of the source code.
type Mutant struct {
	ID string `json:"id"`
	// File is relative to the source tree, and has slashes.
	File string `json:"file"`
	Line int    `json:"line"`
	// Func is the name of a function, or Type.Method.
	Func     string   `json:"func"`
	Operator Operator `json:"operator"`
	// Code is the expression or the statement that is changed, on one line.
	Code string `json:"code"`

	source *sourceFile
	change change
}

// maxCode is the number of characters of its code that the description of a mutant shows.
const maxCode = 100

func (m *Mutant) String() string {
	return fmt.Sprintf("%s %s:%d: %s `%.*s`", m.ID, m.File, m.Line, m.Operator, maxCode, m.Code)
}

// identify gives the mutants of one package their IDs (MTN-3).
func identify(pkg string, mutants []*Mutant) {
	occurrences := make(map[string]int)
	for _, m := range mutants {
		name := strings.Join([]string{pkg, m.Func, string(m.Operator), m.Code}, "\n")
		occurrences[name]++
		m.ID = fmt.Sprintf("%010x", xxhash.Sum64String(fmt.Sprintln(name, occurrences[name]))>>24)
	}
}

// Sample returns size of the mutants, in their order. Each has the same chance.
func Sample(all []*Mutant, size int, seed uint64) []*Mutant {
	if len(all) <= size {
		return all
	}
	ranks := make(map[*Mutant]uint64, len(all))
	for _, m := range all {
		ranks[m] = xxhash.Sum64String(fmt.Sprint(seed, " ", m.ID))
	}
	byRank := slices.SortedFunc(slices.Values(all), func(a, b *Mutant) int { return cmp.Compare(ranks[a], ranks[b]) })
	firstLeftOut := ranks[byRank[size]]
	return slices.DeleteFunc(slices.Clone(all), func(m *Mutant) bool { return ranks[m] >= firstLeftOut })
}

// Pick returns the mutants with the given IDs.
func Pick(all []*Mutant, ids []string) ([]*Mutant, error) {
	picked := slices.DeleteFunc(slices.Clone(all), func(m *Mutant) bool { return !slices.Contains(ids, m.ID) })
	for _, id := range ids {
		if !slices.ContainsFunc(picked, func(m *Mutant) bool { return m.ID == id }) {
			return nil, fmt.Errorf("there is no mutant %q: either its code has changed, or it is in another package", id)
		}
	}
	return picked, nil
}
