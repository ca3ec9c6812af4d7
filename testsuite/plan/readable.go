package plan

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
)

// This file makes plan files easy to edit: durations are written like "1.5s", operations by their
// names, and each item of a list on one line. Older files have numbers instead, and still load.

// fileDuration is a time.Duration in a plan file.
type fileDuration time.Duration

// MarshalText implements encoding.TextMarshaler. It writes "us" for "µs", which is easier to type.
func (d fileDuration) MarshalText() ([]byte, error) {
	return []byte(strings.Replace(time.Duration(d).String(), "µ", "u", 1)), nil
}

// UnmarshalJSON implements json.Unmarshaler. A number is in nanoseconds.
func (d *fileDuration) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, (*int64)(d)) == nil {
		return nil
	}
	if json.Unmarshal(data, &text) == nil {
		if parsed, err := time.ParseDuration(text); err == nil {
			*d = fileDuration(parsed)
			return nil
		}
	}
	return fmt.Errorf(`%.40s is not a duration: write it like "250ms" or "1.5s"`, data)
}

// fileOperationKind is a history.Kind in a plan file.
type fileOperationKind history.Kind

// MarshalText implements encoding.TextMarshaler.
func (k fileOperationKind) MarshalText() ([]byte, error) {
	return []byte(history.Kind(k).String()), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (k *fileOperationKind) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, (*uint8)(k)) == nil {
		return nil
	}
	var text string
	_ = json.Unmarshal(data, &text) // anything but a string matches no name
	var names []string
	for kind := history.Get; kind <= history.PutIfAbsent; kind++ {
		if text == kind.String() {
			*k = fileOperationKind(kind)
			return nil
		}
		names = append(names, kind.String())
	}
	return fmt.Errorf("%.40s is not an operation: use one of %s", data, strings.Join(names, ", "))
}

// fileType returns the type that values of t have in plan files. t must not be recursive.
func fileType(t reflect.Type) reflect.Type {
	switch {
	case t == reflect.TypeFor[time.Duration]():
		return reflect.TypeFor[fileDuration]()
	case t == reflect.TypeFor[history.Kind]():
		return reflect.TypeFor[fileOperationKind]()
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()), t.Implements(reflect.TypeFor[json.Marshaler]()):
		return t
	}
	switch t.Kind() {
	case reflect.Pointer:
		return reflect.PointerTo(fileType(t.Elem()))
	case reflect.Slice:
		return reflect.SliceOf(fileType(t.Elem()))
	case reflect.Struct:
		var fields []reflect.StructField
		for f := range t.Fields() {
			if f.IsExported() {
				fields = append(fields, reflect.StructField{Name: f.Name, Type: fileType(f.Type), Tag: f.Tag, Anonymous: f.Anonymous})
			}
		}
		return reflect.StructOf(fields)
	default:
		return t
	}
}

// convert sets to, which is zero, to the value of from. One has the fileType of the other.
func convert(to, from reflect.Value) {
	switch {
	case from.Type().ConvertibleTo(to.Type()):
		to.Set(from.Convert(to.Type()))
	case from.Kind() == reflect.Struct:
		for f, value := range from.Fields() {
			if f.IsExported() {
				convert(to.FieldByName(f.Name), value)
			}
		}
	case from.IsNil():
	case from.Kind() == reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		convert(to.Elem(), from.Elem())
	default:
		to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
		for i := range from.Len() {
			convert(to.Index(i), from.Index(i))
		}
	}
}

// indent formats compact JSON with one line for each field, and for each object in a list.
func indent(compact []byte) []byte {
	var (
		out bytes.Buffer
		// broken has, for each open object or list, whether its elements are on separate lines.
		broken            []bool
		inString, escaped bool
		lists             int
	)
	newline := func() { out.WriteString("\n" + strings.Repeat("  ", len(broken))) }
	for i, c := range compact {
		switch {
		case inString:
			out.WriteByte(c)
			inString, escaped = escaped || c != '"', !escaped && c == '\\'
		case c == '{' || c == '[':
			out.WriteByte(c)
			next := compact[i+1]
			broken = append(broken, lists == 0 && (c == '{' && next != '}' || next == '{'))
			if c == '[' {
				lists++
			}
			if broken[len(broken)-1] {
				newline()
			}
		case c == '}' || c == ']':
			wasBroken := broken[len(broken)-1]
			broken = broken[:len(broken)-1]
			if wasBroken {
				newline()
			}
			out.WriteByte(c)
			if c == ']' {
				lists--
			}
		case c == ',' && broken[len(broken)-1]:
			out.WriteByte(c)
			newline()
		case c == ',' || c == ':':
			out.Write([]byte{c, ' '})
		default:
			out.WriteByte(c)
			inString = c == '"'
		}
	}
	return append(out.Bytes(), '\n')
}
