package keydialog

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// luaClasses has parts of Lua's patterns, each with the regular expression that means the same.
var luaClasses = [][2]string{
	{"a", "a"},
	{"b", "b"},
	{"2", "2"},
	{".", "(?s:.)"},
	{"%a", "[A-Za-z]"},
	{"%d", `\d`},
	{"%l", "[a-z]"},
	{"%u", "[A-Z]"},
	{"%s", `\s`},
	{"%S", `\S`},
	{"%w", "[[:alnum:]]"},
	{"%W", "[^[:alnum:]]"},
	{"%p", "[[:punct:]]"},
	{"%c", "[[:cntrl:]]"},
	{"%x", "[[:xdigit:]]"},
	{"%(", `\(`},
	{"%%", "%"},
	{"[a-b1]", "[a-b1]"},
	{"[^%d(]", `[^\d(]`},
	{"[%.%)]", "[.)]"},
}

// balanced is %b() for texts of up to maxText bytes.
var balanced = strings.Repeat(`\((?:[^()]|`, maxText/2-1) + `\([^()]*\)` + strings.Repeat(`)*\)`, maxText/2-1)

// luaPattern draws a pattern with one capture. Its regular expression matches only at the start.
func (g luaGenerator) luaPattern() (string, *regexp.Regexp) {
	items := 1 + g.Rand.IntN(3)
	pattern := ""
	same := "^"
	captured := g.Rand.IntN(items)
	for i := range items {
		class := dialog.Pick(g.Session, luaClasses...)
		repetition := dialog.Pick(g.Session, [][2]string{{"", ""}, {"*", "*"}, {"+", "+"}, {"-", "*?"}, {"?", "?"}}...)
		item := [2]string{class[0] + repetition[0], class[1] + repetition[1]}
		if g.OneIn(6) {
			item = [2]string{"%b()", balanced}
		}
		if i == captured {
			item = [2]string{"(" + item[0] + ")", "(" + item[1] + ")"}
		}
		pattern += item[0]
		same += item[1]
	}
	if g.OneIn(5) {
		pattern += "$"
		same += "$"
	}
	return pattern, regexp.MustCompile(same)
}

// matchIn applies one of the functions that take a pattern.
func (g luaGenerator) matchIn(a luaText) luaText {
	pattern, same := g.luaPattern()
	found := "nil"
	atStart := "nil"
	limit := 1 + g.Rand.IntN(4)
	var captures []string
	var replaced strings.Builder
	for at := 0; at <= len(a.value); {
		rest := a.value[at:]
		match := same.FindStringSubmatch(rest)
		kept := rest[:min(len(rest), 1)]
		if match == nil {
			replaced.WriteString(kept)
			at++
			continue
		}
		if captures == nil {
			found = fmt.Sprintf("%d,%d,%s", at+1, at+len(match[0]), match[1])
		}
		if at == 0 {
			atStart = match[1]
		}
		captures = append(captures, match[1])
		if len(captures) <= limit {
			replaced.WriteString("<" + match[1] + ">")
		}
		replaced.WriteString(match[0])
		if match[0] == "" {
			replaced.WriteString(kept)
		}
		at += max(len(match[0]), 1)
	}
	return dialog.Pick(g.Session,
		computed(found, "(function(...) return ... and table.concat({...}, ',') or 'nil' end)(%v:find('%s'))", a, pattern),
		computed(atStart, "%v:match('^%s') or 'nil'", a, pattern),
		computed(replaced.String(), "%v:gsub('%s', '<%%1>%%0', %d)", a, pattern, limit),
		computed(strings.Join(captures, ","), "(function() local t = {}; for c in %v:gmatch('%s') do t[#t + 1] = c end; return table.concat(t, ',') end)()", a, pattern),
	)
}
