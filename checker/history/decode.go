package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sort"
	"strings"
	"unicode/utf8"
)

// decode reads one JSON object into a struct. It rejects unknown fields and anything after the
// object. Its errors are in the terms of the file, not in those of Go.
func decode(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	err := dec.Decode(into)
	_, malformed := errors.AsType[*json.SyntaxError](err)
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the line is empty or ends in the middle of an object: the file was cut off, or an object is not on a single line")
	case malformed:
		return syntaxError(data)
	case err != nil:
		if err := findMismatch(data[:dec.InputOffset()], reflect.TypeOf(into), ""); err != nil {
			return err
		}
		return errors.New("the line does not have the fields of a history")
	}
	if rest := bytes.TrimSpace(data[dec.InputOffset():]); len(rest) > 0 {
		return fmt.Errorf("there is something after the object (%s): each line must be one object, without a comma", excerpt(rest))
	}
	return nil
}

// expectations say what may follow the valid part of a line. Each applies if JSON may continue with
// the text next at that point, and the first one that applies counts. Trying continuations does not
// depend on the messages and offsets of encoding/json, which differ between releases of Go.
var expectations = []struct{ next, expected string }{
	{"?", `a closing quote, or an escape such as \t,`},
	{":", "a colon"},
	{"[", aValue},
	{`,"":`, "a comma or a closing brace"},
	{",0", "a comma or a closing bracket"},
	{`"":`, "a field name in double quotes"},
	{"0000?", anEscape},
	{"u0000?", anEscape},
	{"0", "a digit"},
}

const (
	aValue   = "a value (a string in double quotes, a number, true or false)"
	anEscape = `an escape such as \\, \" or \u00e4`
)

func syntaxError(data []byte) error {
	at := sort.Search(len(data), func(i int) bool { return !beginsJSON(data[:i+1]) })
	expected := aValue
	for _, e := range expectations {
		if beginsJSON(append(data[:at:at], e.next...)) {
			expected = e.expected
			break
		}
	}
	return fmt.Errorf("not valid JSON in column %d: %s is expected, but the line continues with %s", utf8.RuneCount(data[:at])+1, expected, excerpt(data[at:]))
}

// beginsJSON reports whether a JSON value can begin with a text.
func beginsJSON(text []byte) bool {
	err := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage))
	return err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// findMismatch returns an error for the first part of valid JSON that cannot be decoded into a
// value of type t. path is the name of the JSON value within its line.
func findMismatch(data []byte, t reflect.Type, path string) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	data = bytes.TrimSpace(data)
	var items []json.RawMessage
	switch {
	case t.Kind() == reflect.Struct && bytes.HasPrefix(data, []byte("{")):
		return findMismatchInObject(data, t, path)
	case t.Kind() == reflect.Slice && !isBytes(t) && json.Unmarshal(data, &items) == nil:
		for i, item := range items {
			if err := findMismatch(item, t.Elem(), fmt.Sprintf("%s[%d]", path, i)); err != nil {
				return err
			}
		}
		return nil
	case json.Unmarshal(data, reflect.New(t).Interface()) == nil:
		return nil
	case path == "":
		return fmt.Errorf("the line must be a JSON object, but it is %s", excerpt(data))
	}
	return fmt.Errorf("the field %q must be %s, but it is %s", path, describeType(t), excerpt(data))
}

func findMismatchInObject(data []byte, t reflect.Type, path string) error {
	if path != "" {
		path += "."
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	_, _ = dec.Token() // the opening brace
	for dec.More() {
		token, _ := dec.Token()
		name, _ := token.(string)
		var value json.RawMessage
		if dec.Decode(&value) != nil {
			break
		}
		field, known := fieldType(t, name)
		if field == nil {
			return fmt.Errorf("unknown field %q; known are %s", excerpt([]byte(path+name)), strings.Join(known, ", "))
		}
		if err := findMismatch(value, field, path+name); err != nil {
			return err
		}
	}
	return nil
}

// fieldType returns the type of the struct field with a JSON name. If there is no such field, it
// returns nil and the names of the others.
func fieldType(t reflect.Type, name string) (field reflect.Type, known []string) {
	for _, f := range reflect.VisibleFields(t) {
		switch tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); {
		case f.Anonymous:
		case strings.EqualFold(tag, name):
			return f.Type, nil
		case !strings.HasSuffix(tag, "_b64"):
			known = append(known, tag)
		}
	}
	return nil, known
}

func isBytes(t reflect.Type) bool { return t == reflect.TypeFor[[]byte]() }

// describeType says which JSON values can be decoded into a type.
func describeType(t reflect.Type) string {
	switch kind := t.Kind(); {
	case isBytes(t):
		return "a string in base64 (standard alphabet, padded)"
	case kind == reflect.Slice:
		return "an array"
	case kind == reflect.Struct:
		return "an object"
	case kind == reflect.String:
		return "a string in double quotes"
	case kind == reflect.Bool:
		return "true or false"
	case kind == reflect.Uint64:
		return "a non-negative 64-bit integer, without quotes, fraction or exponent"
	}
	return "a 64-bit integer, without quotes, fraction or exponent"
}

// excerpt returns the beginning of a text for a message, without control characters.
func excerpt(text []byte) string {
	const most = 40
	s := string(text[:min(len(text), most)])
	if len(text) > most {
		s = strings.ToValidUTF8(s, "") + "…"
	}
	return strings.Map(func(r rune) rune { return max(r, ' ') }, s)
}
