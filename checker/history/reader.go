package history

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/internal/bounded"
)

// MaxLine bounds the length of a line in bytes: three values of 1 MiB with every byte escaped, and
// a key.
const MaxLine = 32 << 20

// Reader reads a history as a stream.
type Reader struct {
	lines        lineReader
	header       Header
	number       int // of the current line, from 1
	version      int
	read         int64 // number of operations read
	transactions bounded.List[Transaction]
	passed       int64 // number of transactions read
	ended        bool
	ids          *idChecker // nil unless the whole history is kept
	err          error
}

// NewReader reads the header and returns a reader for the operations.
func NewReader(r io.Reader) (*Reader, error) {
	rd := &Reader{lines: lineReader{in: bufio.NewReaderSize(r, 1<<16)}}
	data, err := rd.line()
	if errors.Is(err, io.EOF) {
		return nil, errors.New("history: line 1: the input is empty, a header is expected")
	}
	if err != nil {
		return nil, err
	}
	// Check the format and version first, so that a file of a later version gives the right error.
	var l headerLine
	wellTyped := json.Unmarshal(data, &l) == nil
	if wellTyped || l.Format != Format && json.Valid(data) {
		rd.header, err = l.header()
	}
	if err == nil {
		rd.version = l.Version
		err = decode(data, &l)
	}
	if err != nil {
		return nil, rd.fail(err)
	}
	return rd, nil
}

// Header is the header of the history.
func (r *Reader) Header() Header { return r.header }

// Transactions returns the transactions that Next has skipped so far. After io.EOF these are all
// transactions of the history.
func (r *Reader) Transactions() []Transaction { return r.transactions.Slice() }

// Next returns the next single operation, or io.EOF after the last one. Any other error names the
// line, and is final. Ids and event numbers are not compared between operations; History.Validate
// does that.
func (r *Reader) Next() (Operation, error) {
	if r.err != nil {
		return Operation{}, r.err
	}
	op, err := r.next()
	r.err = err
	return op, err
}

func (r *Reader) next() (Operation, error) {
	for {
		l, err := r.object()
		if err != nil {
			return Operation{}, err
		}
		switch {
		case r.version == 1 && (l.Ops != nil || l.Transactions != nil):
			err = errors.New("the header says version 1, which has no transactions")
		case l.End:
			err = r.end(l)
		case l.Ops != nil:
			var t Transaction
			if t, err = l.transaction(); err == nil {
				err = r.ids.add(t.ID)
			}
			r.transactions.Add(t)
			r.passed++
		default:
			op, err := l.operation()
			if err == nil {
				err = r.ids.add(op.ID)
			}
			if err != nil {
				return Operation{}, r.fail(err)
			}
			r.read++
			return op, nil
		}
		if err != nil {
			return Operation{}, r.fail(err)
		}
	}
}

// object reads the next line, or io.EOF after the end line.
func (r *Reader) object() (*line, error) {
	data, err := r.line()
	switch {
	case errors.Is(err, io.EOF) && !r.ended:
		return nil, r.fail(errors.New("the history is cut off: there is no end line"))
	case err != nil:
		return nil, err
	case r.ended:
		return nil, r.fail(errors.New("there is a line after the end line"))
	}
	l := &line{}
	if err := decode(data, l); err != nil {
		return nil, r.fail(err)
	}
	return l, nil
}

// end checks the end line.
func (r *Reader) end(l *line) error {
	read := r.passed
	switch {
	case l.Operations == nil || *l.Operations != r.read:
		return fmt.Errorf("the end line does not match: %d operations were read", r.read)
	case r.version > 1 && (l.Transactions == nil || *l.Transactions != read):
		return fmt.Errorf("the end line does not match: %d transactions were read", read)
	}
	r.ended = true
	return nil
}

// line returns the next line that is not blank.
func (r *Reader) line() ([]byte, error) {
	for blank := 0; blank <= MaxLine; {
		r.number++
		data, err := r.lines.next()
		if err == io.EOF {
			return nil, err
		}
		if err != nil {
			return nil, r.fail(err)
		}
		if r.number == 1 {
			data = bytes.TrimPrefix(data, []byte("\ufeff")) // Windows editors write a byte-order mark
		}
		if len(bytes.TrimSpace(data)) == 0 {
			blank += len(data)
			continue
		}
		if !utf8.Valid(data) {
			return nil, r.fail(errors.New("the line is not valid UTF-8"))
		}
		if err := bounded.CheckJSON(data, bounded.MaxElements); err != nil {
			return nil, r.fail(err)
		}
		return bytes.TrimRight(data, "\r\n"), nil
	}
	return nil, r.fail(fmt.Errorf("there are more than %d MiB of blank lines", MaxLine>>20))
}

func (r *Reader) fail(err error) error {
	return fmt.Errorf("history: line %d: %w", r.number, err)
}

// idChecker finds repeated ids while a history is still being read, so that a file that repeats
// the same lines is rejected before it fills the memory.
type idChecker struct{ ids []OpID }

// add records an id. It looks for repetitions each time the number of ids has doubled.
func (c *idChecker) add(id OpID) error {
	const first = 1 << 12
	if c == nil {
		return nil
	}
	c.ids = append(c.ids, id)
	if n := len(c.ids); n < first || n&(n-1) != 0 {
		return nil
	}
	return checkDistinct(c.ids)
}

// Read reads a whole history, sorts it by its calls and validates it.
func Read(from io.Reader) (*History, error) {
	r, err := NewReader(from)
	if err != nil {
		return nil, err
	}
	h := &History{Header: r.Header()}
	r.ids = &idChecker{}
	var operations bounded.List[Operation]
	for {
		op, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		operations.Add(op)
	}
	h.Operations, h.Transactions = operations.Slice(), r.Transactions()
	slices.SortFunc(h.Transactions, func(a, b Transaction) int {
		return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.ID, b.ID))
	})
	slices.SortFunc(h.Operations, func(a, b Operation) int {
		return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.ID, b.ID))
	})
	if err := h.Validate(); err != nil {
		return nil, err
	}
	return h, nil
}
