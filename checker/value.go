package checker

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// The checkers compare strings, so each recorded value is converted to a canonical text, which is
// the same for equal values and differs otherwise. The package comment defines equality. The
// conversion happens when the value is recorded, since the test may modify the value afterwards.

// encode returns the text that is recorded for a value, and whether there is a value at all. The
// text may be a packed alias, which resolveAliases replaces before the check.
func encode(value any) (text string, present bool, err error) {
	switch v := value.(type) {
	case nil:
		return "", false, nil
	case string:
		return plain(v), true, nil
	case []byte:
		return plain(string(v)), v != nil, nil
	case int:
		return strconv.Itoa(v), true, nil
	case int64:
		return strconv.FormatInt(v, 10), true, nil
	}
	v, present := indirect(reflect.ValueOf(value))
	if !present || isBytes(v.Type()) && v.Kind() == reflect.Slice && v.IsNil() {
		return "", false, nil
	}
	var a alias
	var simple bool
	if a.canonical, simple = scalar(v); !simple {
		e := encoder{path: map[reference]int{}}
		e.write(reflect.ValueOf(value))
		if e.parts > maxParts {
			return "", false, fmt.Errorf("a value of type %T is too large to compare: record an ID or a hash instead", value)
		}
		a.canonical = string(e.out)
		if e.cyclic && !isStringer(v.Type()) { // fmt would not terminate
			return plain(a.canonical), true, nil
		}
	}
	a.printed = printed(v)
	switch {
	case isStringer(v.Type()) && !hasOwnForm(v.Type()):
		a.stringer = v.Type().String()
	case simple && a.printed == a.canonical:
		return plain(a.canonical), true, nil
	}
	return a.pack(), true, nil
}

// maxIndirections ends indirect on a pointer that leads back to itself.
const maxIndirections = 64

// indirect follows pointers, interfaces and the Null types of database/sql. It returns an
// addressable value, or false if it arrives at nil.
func indirect(v reflect.Value) (reflect.Value, bool) {
	for range maxIndirections {
		switch {
		case !v.IsValid():
			return v, false
		case v.Kind() == reflect.Pointer, v.Kind() == reflect.Interface:
			v = v.Elem()
		case isNullable(v.Type()):
			v = nullableValue(v)
		default:
			return addressable(v), true
		}
	}
	return addressable(v), v.IsValid()
}

// addressable returns v or a copy of it, so that methods with a pointer receiver can be called.
func addressable(v reflect.Value) reflect.Value {
	if !v.IsValid() || v.CanAddr() {
		return v
	}
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

// isNullable reports whether t is sql.NullString, sql.Null[T] or a similar type.
func isNullable(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.PkgPath() == "database/sql" && t.NumField() == 2 && t.Field(1).Name == "Valid"
}

func nullableValue(v reflect.Value) reflect.Value {
	if !v.Field(1).Bool() {
		return reflect.Value{}
	}
	return v.Field(0)
}

func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem() == reflect.TypeFor[byte]()
}

func isStringer(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[fmt.Stringer]())
}

// hasOwnForm reports whether the canonical text of a Stringer is also the best text to display.
func hasOwnForm(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[time.Time](), reflect.TypeFor[json.Number](),
		reflect.TypeFor[big.Int](), reflect.TypeFor[big.Float](), reflect.TypeFor[big.Rat]():
		return true
	}
	return isMessage(t)
}

// isMessage reports whether t is a generated protocol buffer message.
func isMessage(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for i := range t.NumField() {
		if name := t.Field(i).Name; name == "sizeCache" || name == "XXX_sizecache" {
			return true
		}
	}
	return reflect.PointerTo(t).Implements(reflect.TypeFor[interface{ ProtoMessage() }]())
}

// printed returns what fmt prints for an addressable value.
func printed(v reflect.Value) string {
	switch p := v.Addr().Interface(); p.(type) {
	case fmt.Stringer, fmt.Formatter, error:
		return fmt.Sprint(p)
	}
	if isBytes(v.Type()) && v.Kind() == reflect.Slice {
		return string(v.Bytes())
	}
	return fmt.Sprint(v)
}

// scalar returns the canonical text of an addressable value that has no parts to compare.
func scalar(v reflect.Value) (string, bool) {
	if v.Type().PkgPath() == "" && v.Kind() != reflect.Struct { // has no methods
		return primitive(v)
	}
	if text, ok := wellKnown(v); ok {
		return text, true
	}
	text, ok := primitive(v)
	if ok && isStringer(v.Type()) {
		// The name makes an enumeration readable, and the number keeps values with one name apart.
		if name := printed(v); name != text {
			return name + "(" + text + ")", true
		}
	}
	return text, ok
}

func primitive(v reflect.Value) (string, bool) {
	switch {
	case v.Kind() == reflect.String:
		return v.String(), true
	case v.Kind() == reflect.Bool:
		return strconv.FormatBool(v.Bool()), true
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10), true
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10), true
	case v.CanFloat():
		return formatFloat(v.Float(), v.Type().Bits()), true
	case v.CanComplex():
		c, bits := v.Complex(), v.Type().Bits()/2
		if imag(c) == 0 {
			return formatFloat(real(c), bits), true
		}
		return "(" + formatFloat(real(c), bits) + "," + formatFloat(imag(c), bits) + "i)", true
	case isBytes(v.Type()):
		return string(v.Bytes()), true
	}
	return "", false
}

// wellKnown handles the types whose equal values can have different representations in memory.
func wellKnown(v reflect.Value) (string, bool) {
	if timeType := reflect.TypeFor[time.Time](); v.Kind() == reflect.Struct && v.CanConvert(timeType) {
		return v.Convert(timeType).Interface().(time.Time).UTC().Format(time.RFC3339Nano), true
	}
	switch p := v.Addr().Interface().(type) {
	case *time.Duration, *time.Location, *bytes.Buffer, *strings.Builder:
		return printed(v), true
	case *json.Number:
		return normalizeDecimal(p.String()), true
	case *big.Int:
		return p.String(), true
	case *big.Rat:
		return formatRat(p), true
	case *big.Float:
		if p.IsInt() {
			i, _ := p.Int(nil)
			return i.String(), true
		}
		return p.Text('f', -1), true
	case error:
		return printed(v), true
	case encoding.TextMarshaler:
		if isOpaque(v.Type()) {
			text, err := p.MarshalText()
			return string(text), err == nil
		}
	}
	if isStringer(v.Type()) && definesEqual(v.Type()) {
		return printed(v), true
	}
	return "", false
}

// definesEqual reports whether t is a struct with an Equal method of its own. Such a method says
// that equal values can differ in their fields, for example in a cache.
func definesEqual(t reflect.Type) bool {
	hasEqual := func(t reflect.Type) bool {
		_, byValue := t.MethodByName("Equal")
		_, byPointer := reflect.PointerTo(t).MethodByName("Equal")
		return byValue || byPointer
	}
	if t.Kind() != reflect.Struct || !hasEqual(t) || isMessage(t) {
		return false
	}
	for i := range t.NumField() {
		if f := t.Field(i); f.Anonymous && hasEqual(f.Type) {
			return false
		}
	}
	return true
}

// isOpaque reports whether only the methods of t say what its values mean, as with net.IP or a
// decimal type. A struct with an embedded field is not opaque, because MarshalText may have been
// promoted from that field, and would then hide the other fields.
func isOpaque(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	}
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() || f.Anonymous {
			return false
		}
	}
	return true
}

// formatFloat formats a number without an exponent. In the range of the integer types, a whole
// number has exactly the digits of the integer that it equals.
func formatFloat(f float64, bits int) string {
	switch {
	case f == 0:
		return "0"
	case f == math.Trunc(f) && math.Abs(f) <= 1<<64:
		return strconv.FormatFloat(f, 'f', 0, 64)
	}
	return strconv.FormatFloat(f, 'f', -1, bits)
}

func formatRat(r *big.Rat) string {
	if digits, exact := r.FloatPrec(); exact {
		return r.FloatString(digits)
	}
	return r.String()
}

// normalizeDecimal rewrites a decimal number such as "1.50e3" in the form of formatFloat. It leaves
// any other text unchanged, including numbers with an exponent far beyond the range of float64.
func normalizeDecimal(text string) string {
	_, exponent, _ := strings.Cut(strings.ToLower(text), "e")
	if strings.Trim(text, "0123456789+-.eE") != "" || strings.ContainsAny(text, "/_xXbBoOpP") || len(exponent) > 4 {
		return text
	}
	if r, ok := new(big.Rat).SetString(text); ok {
		return formatRat(r)
	}
	return text
}

// maxParts bounds the work for one value. A graph of pointers can have exponentially many paths.
const maxParts = 1 << 22

// reference identifies a pointer, map or slice.
type reference struct {
	address unsafe.Pointer
	length  int
	typ     reflect.Type
}

// encoder writes the canonical text of a value with parts, such as {Name:'Ann Lee' Tags:[a b]}.
type encoder struct {
	out []byte
	// path has the depth of each reference that leads to the current part.
	path   map[reference]int
	parts  int
	cyclic bool
}

func (e *encoder) write(v reflect.Value) {
	e.parts++
	if e.parts > maxParts {
		return
	}
	switch v.Kind() {
	case reflect.Invalid:
		e.out = append(e.out, "nil"...)
		return
	case reflect.Pointer, reflect.Map, reflect.Slice:
		ref := reference{address: v.UnsafePointer(), typ: v.Type()}
		if v.Kind() == reflect.Slice {
			ref.length = v.Len()
		}
		if depth, ok := e.path[ref]; ok {
			e.out, e.cyclic = fmt.Appendf(e.out, "^%d", len(e.path)-depth), true
			return
		}
		e.path[ref] = len(e.path)
		defer delete(e.path, ref)
	}
	switch {
	case v.Kind() == reflect.Pointer, v.Kind() == reflect.Interface:
		e.write(v.Elem())
	case isNullable(v.Type()):
		e.write(nullableValue(v))
	default:
		e.writeDirect(addressable(v))
	}
}

func (e *encoder) writeDirect(v reflect.Value) {
	if text, ok := scalar(v); ok {
		e.writeWord(text)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		e.writeStruct(v)
	case reflect.Map:
		e.writeMap(v)
	case reflect.Slice, reflect.Array:
		e.out = append(e.out, '[')
		for i := range v.Len() {
			if i > 0 {
				e.out = append(e.out, ' ')
			}
			e.write(v.Index(i))
		}
		e.out = append(e.out, ']')
	default: // a channel, a function or an unsafe pointer
		e.out = fmt.Appendf(e.out, "%s@%x", v.Kind(), v.Pointer())
	}
}

var wordEscaper = strings.NewReplacer(`\`, `\\`, `'`, `\'`)

// writeWord quotes a text if it could be mistaken for structure. It uses single quotes, because
// messages put the whole value in double quotes.
func (e *encoder) writeWord(text string) {
	if text != "" && text != "nil" && !strings.ContainsAny(text, ` :[]{}^'\`) {
		e.out = append(e.out, text...)
		return
	}
	e.out = append(append(append(e.out, '\''), wordEscaper.Replace(text)...), '\'')
}

func (e *encoder) writeStruct(v reflect.Value) {
	t := v.Type()
	message := isMessage(t)
	// The type matters if it is all that there is, or if it gives the fields a meaning of its own.
	if t.NumField() == 0 || isStringer(t) && !message {
		e.out = append(e.out, t.Name()...)
	}
	e.out = append(e.out, '{')
	start := len(e.out)
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Name == "_" || isSynchronization(f.Type) || message && isMessageState(f.Name, v.Field(i)) {
			continue
		}
		if len(e.out) > start {
			e.out = append(e.out, ' ')
		}
		e.out = append(append(e.out, f.Name...), ':')
		// Package reflect calls no methods on an unexported field, such as a time.Time, unless the
		// field is reached through its address.
		e.write(reflect.NewAt(f.Type, v.Field(i).Addr().UnsafePointer()).Elem())
	}
	e.out = append(e.out, '}')
}

func isSynchronization(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() == "sync"
}

// isMessageState reports whether a field of a protocol buffer message is not part of its content.
func isMessageState(name string, field reflect.Value) bool {
	switch name {
	case "state", "sizeCache", "XXX_sizecache", "XXX_NoUnkeyedLiteral", "XXX_raceDetectHookData", "XXX_lazyUnmarshalInfo":
		return true
	case "unknownFields", "XXX_unrecognized":
		return field.Kind() == reflect.Slice && field.Len() == 0
	}
	return false
}

func (e *encoder) writeMap(v reflect.Value) {
	start := len(e.out)
	entries := make([]string, 0, v.Len())
	for key, value := range v.Seq2() {
		e.write(key)
		e.out = append(e.out, ':')
		e.write(value)
		entries, e.out = append(entries, string(e.out[start:])), e.out[:start]
	}
	slices.Sort(entries)
	e.out = append(e.out, "map["+strings.Join(entries, " ")+"]"...)
}

// encodeAll returns the texts of the elements of a slice, an array or an iterator, or the sorted
// texts of the keys of a map. For nil there are none.
func encodeAll(collection any) ([]string, error) {
	v, present := indirect(reflect.ValueOf(collection))
	texts := []string{}
	var failure error
	add := func(element reflect.Value) {
		text, _, err := encode(element.Interface())
		texts = append(texts, text)
		if err != nil {
			failure = err
		}
	}
	switch {
	case !present, v.Kind() == reflect.Func && v.IsNil():
	case v.Kind() == reflect.Slice, v.Kind() == reflect.Array:
		texts = slices.Grow(texts, v.Len())
		for i := range v.Len() {
			add(v.Index(i))
		}
	case v.Kind() == reflect.Map, v.Kind() == reflect.Func && v.Type().CanSeq():
		for element := range v.Seq() {
			add(element)
		}
		if v.Kind() == reflect.Map {
			slices.Sort(texts)
		}
	default:
		return nil, fmt.Errorf("the values are a %T, but a slice is expected", collection)
	}
	return texts, failure
}

// integer returns the value of a counter or a balance, which is a whole number of any type, or text
// with such a number. Empty text and nil count as 0.
func integer(value any) (int64, error) {
	v, present := indirect(reflect.ValueOf(value))
	switch {
	case !present:
		return 0, nil
	case v.CanInt():
		return v.Int(), nil
	}
	text, ok := primitive(v)
	if !ok {
		text, ok = scalar(v)
	}
	switch {
	case !ok && isStringer(v.Type()):
		text = printed(v)
	case !ok:
		return 0, fmt.Errorf("a %T is not an integer", value)
	case text == "":
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		n, err = strconv.ParseInt(normalizeDecimal(text), 10, 64)
	}
	if err != nil {
		return 0, fmt.Errorf("%s is not a 64-bit integer", short(text))
	}
	return n, nil
}
