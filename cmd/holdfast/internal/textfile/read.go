package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
)

// Unpack returns the content of a file that may be compressed. size is the buffer size.
func Unpack(in io.Reader, size int) (*bufio.Reader, error) {
	b := bufio.NewReaderSize(in, size)
	if magic, _ := b.Peek(2); !bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		return b, nil
	}
	unpacked, err := gzip.NewReader(b)
	if err != nil {
		return nil, fmt.Errorf("gzip: %w", err)
	}
	return bufio.NewReaderSize(unpacked, size), nil
}
