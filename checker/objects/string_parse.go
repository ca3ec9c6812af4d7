package objects

import (
	"slices"
	"sort"
	"strings"
)

// stringParse is a put followed by appends, as indexes of writes.
type stringParse []int32

// stringRules says which attributions the parser accepts.
type stringRules int

const (
	// stringTextual accepts any writes whose values concatenate to the text.
	stringTextual stringRules = iota
	// stringOrdered also requires that the writes differ, and that they and the read can take
	// effect in this order.
	stringOrdered
	// stringTimely also requires that no other write must take effect between them.
	stringTimely
)

// stringMaxParses is the maximum number of attributions of one read.
const stringMaxParses = 32

// stringParser finds the writes that can have made the value of a read.
type stringParser struct {
	// writes are sorted by Call, see stringWrites.
	writes        []*Operation
	puts, appends stringPieces
	// barrier has for each write the earliest return among the writes that began after it returned.
	// An operation that is called later than that cannot directly follow the write.
	barrier []int64
	// putsByCall has the indexes of the puts, and putDone for each of them the earliest return of
	// this put and all later ones.
	putsByCall []int32
	putDone    []int64
	// outlasts has for each write the previous write of the same piece that returns later, as an
	// index into stringPiece.writes, or -1.
	outlasts []int32

	// The state of the current call of parse.
	read         *Operation
	rules        stringRules
	steps, limit int64
	path         stringParse
	used         []bool
	parses       []stringParse
	// furthest is the length of the longest prefix of the text that could be attributed.
	furthest int
}

// stringPiece is a value with the puts or the appends that wrote it.
type stringPiece struct {
	text string
	// writes are indexes, sorted by Call.
	writes []int32
	// prefix is the longest other piece that is a prefix of this one, or nil.
	prefix *stringPiece
	// extended is set if this piece is a prefix of another piece.
	extended bool
	// follower is the append that followed this piece the last time. Most reads repeat the text of
	// earlier reads, so it saves most binary searches.
	follower *stringPiece
}

// stringPieces are sorted by their text.
type stringPieces []stringPiece

func newStringParser(writes []*Operation) *stringParser {
	p := &stringParser{writes: writes, used: make([]bool, len(writes)), outlasts: make([]int32, len(writes)), barrier: make([]int64, len(writes))}
	var appends []int32
	done := make([]int64, len(writes)+1)
	done[len(writes)] = Never
	for i, w := range slices.Backward(writes) {
		done[i] = min(done[i+1], w.Return)
	}
	for i, w := range writes {
		later := writes[i+1:]
		// Few writes begin while w runs, so the search gallops.
		reach := 1
		for reach < len(later) && !w.before(later[reach]) {
			reach *= 2
		}
		p.barrier[i] = done[i+1+sort.Search(min(reach, len(later)), func(j int) bool { return w.before(later[j]) })]
		if w.Action == Put {
			p.putsByCall, p.putDone = append(p.putsByCall, int32(i)), append(p.putDone, w.Return)
		} else {
			appends = append(appends, int32(i))
		}
	}
	for i := len(p.putDone) - 2; i >= 0; i-- {
		p.putDone[i] = min(p.putDone[i], p.putDone[i+1])
	}
	p.puts, p.appends = p.index(p.putsByCall), p.index(appends)
	return p
}

// index groups writes by their value.
func (p *stringParser) index(writes []int32) stringPieces {
	type entry struct {
		text  string
		write int32
	}
	entries := make([]entry, len(writes))
	for i, w := range writes {
		entries[i] = entry{p.writes[w].Value, w}
	}
	slices.SortFunc(entries, func(a, b entry) int {
		if c := strings.Compare(a.text, b.text); c != 0 {
			return c
		}
		return int(a.write - b.write)
	})
	pieces := make(stringPieces, 0, len(entries)) // never grows, since pieces point to each other
	sorted := make([]int32, len(entries))
	var last *stringPiece
	for i, e := range entries {
		if last == nil || last.text != e.text {
			pieces = append(pieces, stringPiece{text: e.text, writes: sorted[i:i], prefix: last.longestPrefixOf(e.text)})
			last = &pieces[len(pieces)-1]
			if last.prefix != nil {
				last.prefix.extended = true
			}
		}
		previous := int32(len(last.writes) - 1)
		for previous >= 0 && p.writes[last.writes[previous]].Return <= p.writes[e.write].Return {
			previous = p.outlasts[last.writes[previous]]
		}
		p.outlasts[e.write], last.writes = previous, append(last.writes, e.write)
	}
	return pieces
}

// longestPrefixOf returns the longest prefix of text among the piece and its prefixes, or nil.
func (piece *stringPiece) longestPrefixOf(text string) *stringPiece {
	for piece != nil && !strings.HasPrefix(text, piece.text) {
		piece = piece.prefix
	}
	return piece
}

// longestPrefixOf returns the longest piece that is a prefix of text, or nil. Every such piece is
// also a prefix of the last piece that does not sort after text.
func (pieces stringPieces) longestPrefixOf(text string) *stringPiece {
	n := sort.Search(len(pieces), func(i int) bool { return pieces[i].text > text })
	if n == 0 {
		return nil
	}
	return pieces[n-1].longestPrefixOf(text)
}

// parse returns attributions of a read under some rules. exhaustive is false if it stopped after
// the given number of steps or at stringMaxParses, so that there may be others.
func (p *stringParser) parse(read *Operation, rules stringRules, limit int64) (parses []stringParse, exhaustive bool, steps int64) {
	p.read, p.rules, p.steps, p.limit, p.parses, p.furthest = read, rules, 0, limit, nil, 0
	// A put that returned before another put began is overwritten once that put has returned.
	overwritten := p.writes[0].Call
	if n, _ := slices.BinarySearch(p.putDone, read.Call); rules == stringTimely && n > 0 {
		overwritten = p.writes[p.putsByCall[n-1]].Call
	}
	exhaustive = p.try(p.puts.longestPrefixOf(read.Value), 0, overwritten, read.Return, p.writes[0].Call)
	return p.parses, exhaustive, p.steps
}

// try continues the path at an offset of the text, with each write of a piece or of its prefixes
// that runs at some time between from and to. called is the latest call on the path. It reports
// whether the parser may continue.
func (p *stringParser) try(piece *stringPiece, offset int, from, to, called int64) bool {
	if p.rules == stringTextual {
		from, to = p.writes[0].Call, Never
	}
	for ; piece != nil; piece = piece.prefix {
		p.steps++
		i := sort.Search(len(piece.writes), func(i int) bool { return p.writes[piece.writes[i]].Call > to }) - 1
		for i >= 0 {
			p.steps++
			if p.steps > p.limit {
				return false
			}
			w := piece.writes[i]
			if p.writes[w].Return < from {
				i = int(p.outlasts[w])
				continue
			}
			if (!p.used[w] || p.rules == stringTextual) && !p.take(w, piece, offset+len(piece.text), max(called, p.writes[w].Call)) {
				return false
			}
			i--
		}
	}
	return true
}

// take adds a write of a piece to the path, which then covers the text up to an offset, and
// explores what can follow. It reports whether the parser may continue.
func (p *stringParser) take(w int32, piece *stringPiece, offset int, called int64) (more bool) {
	p.path, p.used[w], p.furthest = append(p.path, w), true, max(p.furthest, offset)
	barrier := Never
	if p.rules == stringTimely {
		barrier = p.barrier[w]
	}
	if rest := p.read.Value[offset:]; rest != "" {
		if f := piece.follower; f == nil || f.extended || !strings.HasPrefix(rest, f.text) {
			piece.follower = p.appends.longestPrefixOf(rest)
		}
		more = p.try(piece.follower, offset, called, min(barrier, p.read.Return), called)
	} else {
		if p.read.Call <= barrier {
			p.parses = append(p.parses, slices.Clone(p.path))
		}
		more = len(p.parses) < stringMaxParses
	}
	p.path, p.used[w] = p.path[:len(p.path)-1], false
	return more
}
