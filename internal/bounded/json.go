package bounded

import (
	"fmt"
	"io"
)

// MaxElements is the usual limit on the elements of all arrays in a JSON document.
const MaxElements = 250_000

// ReadJSON is ReadAll followed by CheckJSON with MaxElements.
func ReadJSON(r io.Reader, limit int64) ([]byte, error) {
	data, err := ReadAll(r, limit)
	if err != nil {
		return nil, err
	}
	return data, CheckJSON(data, MaxElements)
}

// CheckJSON rejects a document with more than limit array elements. A limit on the size is
// not enough, because each "0," in an array can become a struct of hundreds of bytes, even if the
// decoder then reports a type error. CheckJSON does not validate the syntax.
func CheckJSON(data []byte, limit int) error {
	if len(data) <= limit {
		return nil
	}
	var open []byte // the brackets and braces that are not yet closed
	elements, inString := 0, false
	for i := 0; i < len(data) && elements <= limit && len(open) <= limit; i++ {
		switch c := data[i]; {
		case inString && c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{':
			open = append(open, c)
		case c == '[':
			open = append(open, c)
			elements++
		case len(open) == 0:
		case c == ']' || c == '}':
			open = open[:len(open)-1]
		case c == ',' && open[len(open)-1] == '[':
			elements++
		}
	}
	if max(elements, len(open)) > limit {
		return fmt.Errorf("%w: it has more than %d array elements or levels of nesting", ErrTooLarge, limit)
	}
	return nil
}
