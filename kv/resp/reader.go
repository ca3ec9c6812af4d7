package resp

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

const (
	// maxLine is the size of the buffer, in which a line must fit.
	maxLine = 16 << 10
	maxArgs = 1 << 20
	maxArg  = 512 << 20
	// argOverhead is the memory that is counted for an argument in addition to its bytes.
	argOverhead = 32
	// firstChunk is how much of an argument is allocated before any of it has arrived.
	firstChunk = 16 << 10
)

// Limits bound the size of a command.
type Limits struct{ Args, Bytes int }

// Command is one command with its arguments.
type Command struct {
	// Args are the name and the arguments. It is never empty.
	Args [][]byte
	// Size is roughly the memory of the command, at most Limits.Bytes.
	Size int
}

// ProtocolError means that the stream is not RESP. Nothing more can be read from it.
type ProtocolError struct{ Reason string }

func (e *ProtocolError) Error() string { return "Protocol error: " + e.Reason }

// TooLargeError means that a command exceeds a limit, and has been skipped.
type TooLargeError struct{ Limits Limits }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the command is too large: the limits are %d arguments and %d bytes in all", e.Limits.Args, e.Limits.Bytes)
}

// ErrNotAdmitted means that the function passed to Reader.SetAdmit rejected an argument. The
// command has been skipped.
var ErrNotAdmitted = errors.New("there is no memory for the command")

// Reader reads commands from a stream. It is not safe for concurrent use.
type Reader struct {
	buf    *bufio.Reader
	limits Limits
	admit  func(size int) bool
}

// NewReader returns a Reader with a buffer of its own.
func NewReader(r io.Reader, limits Limits) *Reader {
	return &Reader{buf: bufio.NewReaderSize(r, maxLine), limits: limits}
}

// SetLimits changes the limits for the commands that follow.
func (r *Reader) SetLimits(limits Limits) { r.limits = limits }

// SetAdmit sets a function that is called with the size of each argument within the limits, before
// the argument is read. It may block. If it returns false, the whole command is skipped.
func (r *Reader) SetAdmit(admit func(size int) bool) { r.admit = admit }

// Next returns the next command. Its errors are *TooLargeError and ErrNotAdmitted, after which Next
// can be called again, *ProtocolError, and the errors of the stream. It returns io.EOF only between
// two commands.
func (r *Reader) Next() (Command, error) {
	for {
		line, err := readLine(r.buf)
		switch {
		case err != nil:
			return Command{}, err
		case len(line) == 0:
			continue
		case line[0] != '*':
			return inline(line)
		}
		count, err := number(line[1:], maxArgs)
		if err != nil {
			return Command{}, &ProtocolError{"invalid multibulk length"}
		}
		if count <= 0 {
			continue
		}
		c, err := r.args(count)
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return c, err
	}
}

// args reads the arguments of a command, and keeps them within the limits.
func (r *Reader) args(count int) (Command, error) {
	c := Command{Args: make([][]byte, 0, min(count, 64))}
	keep, admitted := count <= r.limits.Args, true
	for range count {
		line, err := readLine(r.buf)
		if err != nil {
			return Command{}, err
		}
		if len(line) == 0 || line[0] != '$' {
			return Command{}, &ProtocolError{fmt.Sprintf("expected '$', got '%.1s'", line)}
		}
		size, err := number(line[1:], maxArg)
		if err != nil || size < 0 {
			return Command{}, &ProtocolError{"invalid bulk length"}
		}
		c.Size += size + argOverhead
		keep = keep && c.Size <= r.limits.Bytes
		admitted = admitted && (!keep || r.admit == nil || r.admit(size))
		if !keep || !admitted {
			c.Args = nil
			if err := skip(r.buf, size); err != nil {
				return Command{}, err
			}
			continue
		}
		arg, err := readBulk(r.buf, size)
		if err != nil {
			return Command{}, err
		}
		c.Args = append(c.Args, arg)
	}
	if !keep {
		return Command{}, &TooLargeError{Limits: r.limits}
	}
	if !admitted {
		return Command{}, ErrNotAdmitted
	}
	return c, nil
}

// inline parses an inline command, which is a plain line of text (RESP-3).
func inline(line []byte) (Command, error) {
	word := bytes.TrimSpace(line)
	if !bytes.EqualFold(word, []byte("PING")) && !bytes.EqualFold(word, []byte("QUIT")) {
		return Command{}, &ProtocolError{"expected a command as an array; only PING and QUIT can be sent as text"}
	}
	return Command{Args: [][]byte{bytes.Clone(word)}, Size: len(word) + argOverhead}, nil
}

// readLine returns a line without its terminator. It is valid until the next read.
func readLine(r *bufio.Reader) ([]byte, error) {
	line, err := r.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, &ProtocolError{"a line is too long"}
	case errors.Is(err, io.EOF) && len(line) > 0:
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	}
	return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), nil
}

// readBulk reads size bytes and the line terminator after them. It allocates memory as the bytes
// arrive (RESP-1).
func readBulk(r *bufio.Reader, size int) ([]byte, error) {
	data := make([]byte, min(size, firstChunk))
	for read := 0; ; {
		n, err := io.ReadFull(r, data[read:])
		if err != nil {
			return nil, err
		}
		read += n
		if read == size {
			return data, endOfBulk(r)
		}
		longer := make([]byte, min(size, 2*len(data)))
		copy(longer, data)
		data = longer
	}
}

func skip(r *bufio.Reader, size int) error {
	if _, err := r.Discard(size); err != nil {
		return err
	}
	return endOfBulk(r)
}

func endOfBulk(r *bufio.Reader) error {
	end, err := r.Peek(2)
	if err != nil {
		return err
	}
	if end[0] != '\r' || end[1] != '\n' {
		return &ProtocolError{"an argument does not end where its length says"}
	}
	_, err = r.Discard(2)
	return err
}

var errNumber = errors.New("not a length")

// number parses a length, which is -1 or between 0 and limit.
func number(digits []byte, limit int) (int, error) {
	if len(digits) == 0 || len(digits) > 10 {
		return 0, errNumber
	}
	if len(digits) == 2 && digits[0] == '-' && digits[1] == '1' {
		return -1, nil
	}
	n := 0
	for _, d := range digits {
		if d < '0' || d > '9' {
			return 0, errNumber
		}
		n = n*10 + int(d-'0')
	}
	if n > limit {
		return 0, errNumber
	}
	return n, nil
}
