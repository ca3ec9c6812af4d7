package bulk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// valueName returns the name of the value that call i of a plan writes.
func valueName(i, size int) string { return fmt.Sprintf("%d-of-%d", i, size) }

// makeValue returns the value that call i writes: its name, a space, and filler. The filler depends
// on the call and on the position, so that parts which are swapped or come from another value show.
func makeValue(i, size int) []byte {
	value := append(make([]byte, 0, size+8), valueName(i, size)+" "...)
	for x := uint64(i); len(value) < size; {
		x = x*6364136223846793005 + 1442695040888963407
		value = binary.BigEndian.AppendUint64(value, x)
	}
	return value[:size]
}

// values holds the values that the calls of a run have written so far, by call.
type values map[int][]byte

// nameOf returns the name of a value. intact is false unless a call has written exactly this value.
func (v values) nameOf(value []byte) (name string, intact bool) {
	name, _, _ = strings.Cut(string(value[:min(len(value), minSize)]), " ")
	number, _, _ := strings.Cut(name, "-")
	i, err := strconv.Atoi(number)
	return name, err == nil && v[i] != nil && bytes.Equal(v[i], value)
}
