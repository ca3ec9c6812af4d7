package objects

import (
	"fmt"
	"math"
	"slices"
)

// stringSearchShare is the part of the step limit that ambiguous reads may use before the general
// search takes over: one in so many steps.
const stringSearchShare = 8

// checkString decides a string. It first attributes the value of each read to the put and the
// appends that made it (string_parse.go), and then checks that these attributions fit together and
// agree with real time (string_order.go). Both steps take log-linear time, and they decide the
// object if every read has one possible attribution.
//
// If writes repeat a value, or if their values can be concatenated to the same text in several
// ways, real time usually still leaves one attribution. For the remaining reads the check tries the
// alternatives, and if there are too many it leaves the object to the general search.
func checkString(c *checking, ops []*Operation) decision {
	s := &stringCheck{checking: c, writes: stringWrites(ops), spare: int64(c.MaxSteps / stringSearchShare)}
	parser := newStringParser(s.writes)
	var certain []*stringRead
	attributed := true
	for _, o := range ops {
		if o.Action != Get || !o.answered() {
			continue
		}
		parses, exhaustive := s.parse(parser, o)
		switch {
		case c.budget.Err() != nil:
			return decision{undecided: true}
		case len(parses) == 0 && exhaustive:
			return s.explainUnparsed(parser, o)
		case len(parses) == 0:
			attributed = false
		case len(parses) == 1 && exhaustive:
			read := &stringRead{op: o, parse: parses[0]}
			s.reads, certain = append(s.reads, read), append(certain, read)
		default:
			s.reads = append(s.reads, &stringRead{op: o, parse: parses[0], choices: parses, moreChoices: !exhaustive})
		}
	}
	// Leaving out reads cannot create a violation, so the certain reads are checked first.
	conflict, decided := stringOrder(s.writes, certain), true
	if conflict == nil && len(certain) < len(s.reads) {
		conflict, decided = s.choose()
	}
	switch {
	case conflict != nil:
		return conflict.decision
	case decided && attributed:
		return decision{}
	}
	return c.search(ops)
}

// stringExtraSteps is how many steps the parse of one read may take beyond its allowance.
const stringExtraSteps = 1 << 12

// stringAllowance is the number of steps that the parse of a read may take without being charged as
// a search.
func stringAllowance(read *Operation) int64 { return 4*int64(len(read.Value)) + 64 }

// stringCheck is the check of one string.
type stringCheck struct {
	*checking
	writes []*Operation
	reads  []*stringRead
	// spare is the number of steps that ambiguous reads may still use.
	spare int64
}

// stringRead is an answered get with the writes that its value is attributed to.
type stringRead struct {
	op    *Operation
	parse stringParse
	// choices are the possible attributions, if there are several and none has been chosen.
	choices []stringParse
	// moreChoices is set if there may be attributions that choices lacks.
	moreChoices bool
}

// stringWrites returns the writes that can change a string, sorted by Call. The first one stands
// for the initial value: a put of "" that precedes all operations.
func stringWrites(ops []*Operation) []*Operation {
	writes := []*Operation{{Action: Put, Call: math.MinInt64, Return: math.MinInt64}}
	for _, o := range ops {
		if o.Action == Put || o.Action == Append && o.Value != "" {
			writes = append(writes, o)
		}
	}
	return writes
}

// spend charges steps of a search, and reports whether there are spare steps left.
func (s *stringCheck) spend(steps int64) bool {
	s.spare = max(0, s.spare-steps)
	return s.budget.Spend(steps) && s.spare > 0
}

// parse returns the attributions of a read that agree with real time. It charges the steps beyond
// the read's allowance, and the memory for all attributions but the first.
func (s *stringCheck) parse(parser *stringParser, read *Operation) (parses []stringParse, exhaustive bool) {
	allowance := stringAllowance(read)
	parses, exhaustive, steps := parser.parse(read, stringTimely, allowance+min(s.spare, stringExtraSteps))
	s.spend(max(0, steps-allowance))
	for i := 1; i < len(parses); i++ {
		if !s.spend(int64(len(parses[i]))) {
			return slices.Clone(parses[:i]), false
		}
	}
	return parses, exhaustive
}

// choose looks for attributions of the ambiguous reads that fit together. It varies only reads that
// take part in a conflict, and it skips the other choices of a read if a conflict does not depend
// on that read. If all choices fail, the conflict has the reads that the failures depended on.
func (s *stringCheck) choose() (conflict *stringConflict, decided bool) {
	if conflict = stringOrder(s.writes, s.reads); conflict == nil {
		return nil, true
	}
	steps := len(s.writes)
	for _, r := range s.reads {
		steps += 1 + len(r.parse)/8
	}
	if !s.spend(int64(steps)) {
		return nil, false
	}
	at := slices.IndexFunc(conflict.reads, func(r *stringRead) bool { return r.choices != nil })
	if at < 0 {
		return conflict, true
	}
	read := conflict.reads[at]
	choices := read.choices
	read.choices = nil
	var all *stringConflict
	for _, read.parse = range choices {
		if conflict, decided = s.choose(); conflict == nil {
			return nil, decided
		}
		if !slices.Contains(conflict.reads, read) {
			all = conflict
			break
		}
		all = all.join(conflict)
	}
	if read.moreChoices && slices.Contains(all.reads, read) {
		return nil, false
	}
	read.parse, read.choices = choices[0], choices
	return all, true
}

// stringOtherwise ends a sentence that assumes one of several attributions.
const stringOtherwise = "; attributing the text to other writes leads to a contradiction, too"

// join returns the conflict that consists of two conflicts under different attributions. It keeps
// the sentence and the operations of the first one, and c may be nil.
func (c *stringConflict) join(other *stringConflict) *stringConflict {
	if c == nil {
		if !other.joined {
			other.why, other.joined = other.why+stringOtherwise, true
		}
		return other
	}
	for _, r := range other.reads {
		if !slices.Contains(c.reads, r) {
			c.reads = append(c.reads, r)
		}
	}
	return c
}

// explainUnparsed explains a read that has no attribution that agrees with real time. It relaxes
// the rules until there is an attribution, and reports what is wrong with that.
func (s *stringCheck) explainUnparsed(parser *stringParser, read *Operation) decision {
	for _, rules := range []stringRules{stringOrdered, stringTextual} {
		parses, exhaustive, _ := parser.parse(read, rules, stringAllowance(read)+stringExtraSteps)
		switch {
		case len(parses) > 0:
			d := stringOrder(s.writes, []*stringRead{{op: read, parse: parses[0]}}).decision
			if len(parses) > 1 {
				d.why += stringOtherwise
			}
			return d
		case exhaustive && rules == stringTextual:
			return violation(fmt.Sprintf("a read%s shows %s at byte %d, which nobody wrote or whose write failed",
				read.cited(), quote(read.Value[parser.furthest:]), parser.furthest), read)
		}
	}
	return violation(fmt.Sprintf("no order of the writes that agrees with real time produces the text that a read%s shows", read.cited()), read)
}
