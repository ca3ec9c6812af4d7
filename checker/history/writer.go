package history

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
)

// Writer writes a history of single operations as a stream. They may come in any order.
type Writer struct {
	buf          *bufio.Writer
	enc          *json.Encoder
	version      int
	written      int64
	transactions int64
	err          error
}

// NewWriter writes the header and returns a writer for the operations.
func NewWriter(w io.Writer, h Header) (*Writer, error) { return newWriter(w, h, 1) }

func newWriter(w io.Writer, h Header, version int) (*Writer, error) {
	buf := bufio.NewWriterSize(w, 1<<16)
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(h.line(version)); err != nil {
		return nil, fmt.Errorf("history: writing the header: %w", err)
	}
	return &Writer{buf: buf, enc: enc, version: version}, nil
}

// Write writes one operation. It rejects invalid operations. After an error every further call
// returns it again.
func (w *Writer) Write(op *Operation) error {
	if w.err != nil {
		return w.err
	}
	l, err := newLine(op)
	if err == nil {
		err = w.enc.Encode(l)
	}
	if err != nil {
		w.err = fmt.Errorf("history: writing operation %d: %w", op.ID, err)
		return w.err
	}
	w.written++
	return nil
}

// writeTransaction is Write for a transaction, in version 2.
func (w *Writer) writeTransaction(t *Transaction) error {
	l, err := newTxnLine(t)
	if err == nil {
		err = w.enc.Encode(l)
	}
	if err != nil {
		return fmt.Errorf("history: writing transaction %d: %w", t.ID, err)
	}
	w.transactions++
	return nil
}

// Close writes the end line, without which a file counts as truncated, and flushes. It does not
// close the underlying writer.
func (w *Writer) Close() error {
	if w.err != nil {
		return w.err
	}
	end := line{End: true, Operations: &w.written}
	if w.version > 1 {
		end.Transactions = &w.transactions
	}
	err := w.enc.Encode(end)
	if err == nil {
		err = w.buf.Flush()
	}
	if err != nil {
		w.err = fmt.Errorf("history: writing the end: %w", err)
	}
	return w.err
}

// Write writes a whole history: in version 2 if it has transactions, otherwise in version 1.
func Write(to io.Writer, h *History) error {
	version := 1
	if len(h.Transactions) > 0 {
		version = 2
	}
	w, err := newWriter(to, h.Header, version)
	if err != nil {
		return err
	}
	for i := range h.Operations {
		if err := w.Write(&h.Operations[i]); err != nil {
			return err
		}
	}
	for i := range h.Transactions {
		if err := w.writeTransaction(&h.Transactions[i]); err != nil {
			return err
		}
	}
	return w.Close()
}
