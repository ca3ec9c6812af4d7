package checker

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// alias is a value with two texts. A test may write time.Second and read "1s", so a string equals
// any value that prints as that string. But different values can print alike, and those must stay
// different. Only the whole history shows which case applies, so both texts are kept until then.
type alias struct {
	canonical, printed string
	// stringer is the type of the value, if the printed text comes from its String method.
	stringer string
}

// aliasMarker begins a packed alias. Packing lets every recorded value be a string, which costs
// nothing for the usual strings and integers.
const aliasMarker = "\x00\xffalias"

func (a alias) pack() string {
	return fmt.Sprintf("%s%d %d %s%s%s", aliasMarker, len(a.canonical), len(a.printed), a.canonical, a.printed, a.stringer)
}

func unpackAlias(text string) (a alias, ok bool) {
	if text, ok = strings.CutPrefix(text, aliasMarker); !ok {
		return a, false
	}
	first, text, _ := strings.Cut(text, " ")
	second, text, _ := strings.Cut(text, " ")
	n, _ := strconv.Atoi(first)
	m, _ := strconv.Atoi(second)
	return alias{canonical: text[:n], printed: text[n : n+m], stringer: text[n+m:]}, true
}

// plain returns the recorded form of a value that has only one text.
func plain(text string) string {
	if strings.HasPrefix(text, aliasMarker) {
		return alias{canonical: text, printed: text}.pack()
	}
	return text
}

// resolveAliases rewrites all recorded values of a history, so that equal values have equal texts.
// A value takes its printed text if the history also has that text as a string, or if the value is
// a Stringer and no other value of its type prints alike. Otherwise it takes its canonical text.
func resolveAliases(values iter.Seq[*string]) {
	var aliases []alias
	seen := map[string]bool{}
	// asString has an entry for each printed text, which is true if it also occurs as a string.
	asString := map[string]bool{}
	for v := range values {
		if a, ok := unpackAlias(*v); ok && !seen[*v] {
			seen[*v], asString[a.printed] = true, false
			aliases = append(aliases, a)
		}
	}
	if len(aliases) == 0 {
		return
	}
	for v := range values {
		if _, ok := asString[*v]; ok {
			asString[*v] = true
		}
	}
	ambiguous := ambiguousTexts(aliases)
	names := renaming{}
	for _, a := range aliases {
		if asString[a.printed] || a.stringer != "" && !ambiguous[a.printed] {
			names.merge(a.canonical, a.printed)
		}
	}
	for v := range values {
		if a, ok := unpackAlias(*v); ok {
			*v = a.canonical
		}
		*v = names.find(*v)
	}
}

// ambiguousTexts returns the texts that a String method returns for several different values.
func ambiguousTexts(aliases []alias) map[string]bool {
	ambiguous := map[string]bool{}
	first := map[[2]string]string{}
	for _, a := range aliases {
		if a.stringer == "" {
			continue
		}
		key := [2]string{a.stringer, a.printed}
		if other, ok := first[key]; !ok {
			first[key] = a.canonical
		} else if other != a.canonical {
			ambiguous[a.printed] = true
		}
	}
	return ambiguous
}

// renaming is a union-find structure over texts.
type renaming map[string]string

func (r renaming) find(text string) string {
	root := text
	for next, ok := r[root]; ok; next, ok = r[root] {
		root = next
	}
	for text != root {
		next := r[text]
		r[text], text = root, next
	}
	return root
}

func (r renaming) merge(from, to string) {
	from, to = r.find(from), r.find(to)
	if from != to {
		r[from] = to
	}
}
