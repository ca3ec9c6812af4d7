package style

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
)

// Output is a stream for data that keeps the first error of a write, so that no print has to check
// it (STYLE-4). After an error it writes nothing more, so that what arrived has no gaps.
type Output struct {
	mu  sync.Mutex
	w   io.Writer
	err error
}

// Checked wraps w in an Output, unless it already is one.
func Checked(w io.Writer) *Output {
	if o, is := w.(*Output); is {
		return o
	}
	return &Output{w: w}
}

// Write implements io.Writer.
func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil {
		return 0, o.err
	}
	n, err := o.w.Write(b)
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	o.err = err
	return n, err
}

// Err returns the first write error, or nil if no data was lost.
func (o *Output) Err() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// Close closes the file: NFS reports a full disk only then.
func (o *Output) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if f, is := o.w.(*os.File); is && o.err == nil {
		o.err = f.Close()
	}
	return o.err
}

// Gone reports whether the reader of a stream has exited, as `head` does.
func Gone(err error) bool { return errors.Is(err, syscall.EPIPE) }
