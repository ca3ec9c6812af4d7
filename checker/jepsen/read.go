package jepsen

import (
	"io"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Source is the source in the header of histories that Read returns.
const Source = "jepsen"

// Options configure reading; the zero value is the default.
type Options struct {
	// NilIsUnknown: a read of nil says nothing, as in Knossos. Otherwise the register had no value.
	NilIsUnknown bool
}

// Read reads a history.
func Read(from io.Reader) (*history.History, error) {
	h, _, err := ReadWith(from, Options{})
	return h, err
}

// ReadWith reads a history. The notes describe what was ambiguous.
func ReadWith(from io.Reader, o Options) (h *history.History, notes []string, err error) {
	f, err := Parse(from)
	if err != nil {
		return nil, nil, err
	}
	return f.History(o)
}

// History converts the file to a history of registers or of transactions. The notes describe what
// was ambiguous.
func (f *File) History(o Options) (h *history.History, notes []string, err error) {
	r := &reader{
		conversion: newConversion(f), Options: o,
		h: &history.History{Header: history.Header{Source: Source, Clock: "virtual"}},
	}
	if f.hasTransactions() {
		notes, err = r.transactions()
	} else {
		notes, err = r.registers()
	}
	if err != nil {
		return nil, nil, err
	}
	return r.h, notes, nil
}

// reader builds a history of registers or of transactions.
type reader struct {
	conversion
	Options
	h *history.History
}

// nextID records the position of an operation that joins the history, and returns its ID.
func (r *reader) nextID(op *operation) history.OpID {
	r.h.Positions = append(r.h.Positions, r.position(op.completed))
	return history.OpID(len(r.h.Positions))
}

// returned is the number of the event by which an operation had certainly ended.
func (op *operation) returned() int64 {
	if op.outcome == history.Unknown {
		return history.Never
	}
	return op.ret
}
