package jepsen

import (
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
)

// File is a parsed history whose operations have not been interpreted yet. It can be converted any
// number of times, to registers, transactions or objects.
type File struct {
	// chunks hold the operations in the order of their invocations. One slice would have to be
	// copied as it grows, which needs several times its memory.
	chunks [][]operation
	count  int

	// functions are the names of :f without the colon, processes and keys are forms, and messages
	// are the texts of :error.
	functions, processes, keys, messages table

	// indexed is set if events have an :index, and unordered if those do not increase.
	indexed, unordered bool
	// sharedLines is set if several events begin on one line.
	sharedLines bool
	notes       notes
}

// Parse reads a history in any of the supported syntaxes, and pairs invocations with completions.
func Parse(from io.Reader) (*File, error) {
	return (&source{parser: parser{line: 1}, in: from}).file()
}

func (s *source) file() (*File, error) {
	b := newBuilder()
	if err := s.events(b); err != nil {
		return nil, err
	}
	return b.finish()
}

// operation is an invocation together with its completion.
type operation struct {
	// argument is the :value of the invocation, and result the :value of the completion.
	argument, result form
	// completed equals invoked if the file has only one of the two events.
	invoked, completed place
	// call and ret number the clients' events from 1. ret is 0 without a completion.
	call, ret            int64
	callTime, returnTime int64
	// These are positions in the tables of the File, or 0 if the field is missing.
	function, process, key, message uint32
	// lane stands in for a missing process: operations that overlap have different lanes.
	lane    uint32
	outcome history.Outcome
	final   bool
	// itemized marks a :drain whose dequeues were recorded as operations of their own.
	itemized bool
}

// place is where an event is in the file.
type place struct {
	line int
	// index is the event's :index. Without one, it is the bitwise complement of the event's
	// position in the file, which is negative.
	index int64
}

// operations yields the operations in the order of their invocations.
func (f *File) operations() iter.Seq[*operation] {
	return func(yield func(*operation) bool) {
		for _, chunk := range f.chunks {
			for i := range chunk {
				if !yield(&chunk[i]) {
					return
				}
			}
		}
	}
}

// push adds an operation, whose address does not change afterwards.
func (f *File) push(op operation) *operation {
	last := len(f.chunks) - 1
	if last < 0 || len(f.chunks[last]) == cap(f.chunks[last]) {
		f.chunks = append(f.chunks, make([]operation, 0, min(max(f.count, 8), 1<<12)))
		last++
	}
	f.count++
	f.chunks[last] = append(f.chunks[last], op)
	return &f.chunks[last][len(f.chunks[last])-1]
}

// function returns the name of an operation's :f, or "" if it has none.
func (f *File) function(op *operation) string { return f.functions.texts[op.function] }

// position returns how messages refer to an event (EDN-8). If the file has no :index and its lines
// do not distinguish events, the event gets the index that Jepsen would give it.
func (f *File) position(p place) history.Position {
	switch {
	case p.index >= 0 && !f.unordered:
		return history.Position{Line: p.line, Index: p.index, Indexed: true}
	case f.sharedLines && !f.indexed:
		return history.Position{Line: p.line, Index: ^p.index, Indexed: true}
	}
	return history.Position{Line: p.line}
}

// where names an event by its line, and also by its index if the line is not enough.
func (f *File) where(p place) string {
	if position := f.position(p); f.sharedLines && position.Indexed {
		return fmt.Sprintf("line %d, %s", p.line, position)
	}
	return fmt.Sprintf("line %d", p.line)
}

// errorf returns an error about an event.
func (f *File) errorf(p place, format string, args ...any) error {
	return fmt.Errorf("jepsen: %s: %w", f.where(p), fmt.Errorf(format, args...))
}

// at adds the place of an event to an error, unless that is nil.
func (f *File) at(p place, err error) error {
	if err == nil {
		return nil
	}
	return f.errorf(p, "%w", err)
}

// atLine adds a line to an error, unless that is nil.
func atLine(line int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("jepsen: line %d: %w", line, err)
}

// notes explain to the user how something ambiguous was read. Only the first note of each kind is
// kept.
type notes []note

type note struct {
	at     place
	format string
	args   []any
}

func (n *notes) add(at place, format string, args ...any) {
	for i := range *n {
		if (*n)[i].format == format {
			return
		}
	}
	*n = append(*n, note{at, format, args})
}

// texts returns the notes as sentences.
func (n notes) texts(f *File) (texts []string) {
	for _, note := range n {
		texts = append(texts, f.where(note.at)+": "+fmt.Sprintf(note.format, note.args...))
	}
	return texts
}

// table numbers the distinct texts of a field. The number 0 stands for a missing field.
type table struct {
	texts   []string
	numbers map[string]uint32
}

func newTable() table { return table{texts: []string{""}, numbers: make(map[string]uint32)} }

// number returns the number of a text, and adds the text if it is new.
func (t *table) number(text []byte) uint32 {
	if isMissing(text) {
		return 0
	}
	n, known := t.numbers[string(text)]
	if !known {
		n = uint32(len(t.texts))
		t.texts = append(t.texts, string(text))
		t.numbers[t.texts[n]] = n
	}
	return n
}

// arena stores many small forms in few allocations.
type arena struct{ block strings.Builder }

// keep copies a form out of the parser's buffer. A missing form becomes nil.
func (a *arena) keep(text []byte) form {
	const blockSize = 64 << 10
	switch {
	case isMissing(text):
		return null
	case len(text) > blockSize/16:
		return form(text)
	case a.block.Len()+len(text) > a.block.Cap():
		size := min(2*a.block.Cap(), blockSize)
		a.block.Reset()
		a.block.Grow(max(size, len(text)))
	}
	begin := a.block.Len()
	a.block.Write(text)
	return form(a.block.String()[begin:])
}
