package history

import (
	"bufio"
	"errors"
	"fmt"
	"io"
)

// lineReader splits its input into lines of at most MaxLine bytes. Unlike bufio.Scanner, it takes
// linear time for a long line that arrives in small pieces.
type lineReader struct {
	in *bufio.Reader
	// long holds a line that exceeds the buffer of in.
	long []byte
}

// next returns the next line with its line ending, or io.EOF. The line is valid until the next
// call.
func (r *lineReader) next() ([]byte, error) {
	r.long = r.long[:0]
	for {
		part, err := r.in.ReadSlice('\n')
		if len(r.long)+len(part) > MaxLine {
			return nil, fmt.Errorf("the line is longer than %d bytes", MaxLine)
		}
		full := errors.Is(err, bufio.ErrBufferFull)
		if full || len(r.long) > 0 {
			r.long = append(r.long, part...)
			part = r.long
		}
		switch {
		case full:
		case err == io.EOF && len(part) > 0:
			return part, nil
		default:
			return part, err
		}
	}
}
