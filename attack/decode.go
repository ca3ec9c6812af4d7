package attack

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/holdfastdb/holdfast/internal/suggest"
	"github.com/holdfastdb/holdfast/internal/yamlsyntax"
)

// maxValues bounds the values of a file, with its aliases expanded (ATTACKFILE-5).
const maxValues = 200_000

// decodeError is a mistake that decode found. Its line is 0 if it is not known.
type decodeError struct {
	path []string
	line int
	err  error
}

func (e *decodeError) Error() string { return e.err.Error() }

func (e *decodeError) Unwrap() error { return e.err }

// settingLines has the line of each setting.
type settingLines map[string]int

func pathKey(path []string) string { return strings.Join(path, "\x00") }

// has reports whether the file has a setting.
func (l settingLines) has(path []string) bool { return l[pathKey(path)] > 0 }

// of returns the line of a setting, or else of the nearest setting that encloses it, or else 0.
func (l settingLines) of(path []string) int {
	for len(path) > 0 && !l.has(path) {
		path = path[:len(path)-1]
	}
	return l[pathKey(path)]
}

// decode decodes a hand-written YAML file into a test, and returns the lines even with an error.
// Unlike yaml.Unmarshal, it suggests the name that was meant, and explains a wrong type without the
// terms of Go.
//
// It accepts three abbreviations: a single value for a list, a single value for a struct's first
// field, and a list of numbers for a string, which then has them separated by commas. The ports may
// also be a mapping of names to numbers.
func decode(text []byte, to *Test) (settingLines, error) {
	d := &decoder{lines: settingLines{}}
	var root, second yaml.Node
	in := yaml.NewDecoder(bytes.NewReader(text))
	err := in.Decode(&root)
	if errors.Is(err, io.EOF) {
		return d.lines, &decodeError{err: errors.New("the file is empty")}
	}
	if err == nil {
		err = in.Decode(&second)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return d.lines, syntaxError(text)
	case len(second.Content) > 0 && second.Content[0].ShortTag() != "!!null":
		return d.lines, errorAt(&second, nil, "a second document begins here: use one file for each test")
	case root.Content[0].Kind != yaml.MappingNode:
		return d.lines, errorAt(root.Content[0], nil, "expected settings of the form `name: value`")
	}
	return d.lines, d.value(root.Content[0], reflect.ValueOf(to).Elem(), nil)
}

func syntaxError(text []byte) error {
	line, problem := yamlsyntax.Locate(text)
	return &decodeError{line: line, err: fmt.Errorf("invalid YAML: %.200s. Indent with spaces, and write a command that contains \": \" or begins "+
		"with a brace or a quote as a block, after `>`", problem)}
}

func errorAt(n *yaml.Node, path []string, format string, args ...any) error {
	return &decodeError{path, n.Line, fmt.Errorf(format, args...)}
}

type decoder struct {
	lines  settingLines
	values int
}

func resolveAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// below returns the path of a child, and records its line.
func (d *decoder) below(path []string, name string, line int) []string {
	path = append(slices.Clip(path), name)
	d.lines[pathKey(path)] = line
	return path
}

func (d *decoder) value(n *yaml.Node, to reflect.Value, path []string) error {
	d.values++
	if d.values > maxValues {
		return errorAt(n, nil, "the file has more than %d values", maxValues)
	}
	if n = resolveAlias(n); n.ShortTag() == "!!null" {
		return errorAt(n, path, "has no value: give it one, or remove it")
	}
	switch to.Kind() {
	case reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		return d.value(n, to.Elem(), path)
	case reflect.Interface:
		return d.driver(n, to, path)
	case reflect.Struct:
		if n.Kind == yaml.ScalarNode && (to.Field(0).Kind() == reflect.String || to.Type().Field(0).Anonymous) {
			return d.value(n, to.Field(0), path)
		}
		return d.fields(n, to, path, "")
	case reflect.Slice:
		return d.list(n, to, path)
	case reflect.Map:
		to.Set(reflect.MakeMap(to.Type()))
		return d.pairs(n, path, func(name, value *yaml.Node) error {
			element := reflect.New(to.Type().Elem()).Elem()
			err := d.value(value, element, d.below(path, name.Value, name.Line))
			to.SetMapIndex(reflect.ValueOf(name.Value).Convert(to.Type().Key()), element)
			return err
		})
	}
	return decodeScalar(n, to, path)
}

func (d *decoder) list(n *yaml.Node, to reflect.Value, path []string) error {
	if n.Kind == yaml.MappingNode && slices.Equal(path, []string{"ports"}) {
		return d.pairs(n, path, func(name, number *yaml.Node) error {
			d.below(path, strconv.Itoa(to.Len()), name.Line)
			to.Set(reflect.Append(to, reflect.ValueOf(name.Value+numberSeparator+resolveAlias(number).Value)))
			return nil
		})
	}
	if n.Kind != yaml.SequenceNode {
		to.Set(reflect.MakeSlice(to.Type(), 1, 1))
		return d.value(n, to.Index(0), path)
	}
	to.Set(reflect.MakeSlice(to.Type(), len(n.Content), len(n.Content)))
	for i, element := range n.Content {
		if err := d.value(element, to.Index(i), d.below(path, strconv.Itoa(i), element.Line)); err != nil {
			return err
		}
	}
	return nil
}

// pairs visits the keys and values of a mapping.
func (d *decoder) pairs(n *yaml.Node, path []string, visit func(name, value *yaml.Node) error) error {
	if n.Kind != yaml.MappingNode {
		return errorAt(n, path, "expected settings of the form `name: value`")
	}
	seen := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		name := resolveAlias(pair[0])
		if name.Kind != yaml.ScalarNode {
			return errorAt(name, path, "expected a name before the colon")
		}
		if line, repeated := seen[name.Value]; repeated {
			return errorAt(name, path, "%.64q is already set on line %d", name.Value, line)
		}
		seen[name.Value] = name.Line
		if err := visit(name, pair[1]); err != nil {
			return err
		}
	}
	return nil
}

// fields decodes a mapping into a struct, except for the key skip.
func (d *decoder) fields(n *yaml.Node, to reflect.Value, path []string, skip string) error {
	index := map[string][]int{}
	for _, field := range reflect.VisibleFields(to.Type()) {
		if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); name != "" && name != "-" {
			index[name] = field.Index
		}
	}
	return d.pairs(n, path, func(name, value *yaml.Node) error {
		if skip != "" && name.Value == skip {
			return nil
		}
		if index[name.Value] == nil {
			return &decodeError{path, name.Line, suggest.Unknown("setting", name.Value, slices.Sorted(maps.Keys(index)))}
		}
		return d.value(value, to.FieldByIndex(index[name.Value]), d.below(path, name.Value, name.Line))
	})
}

// driver decodes the name of a built-in driver, or a mapping with that name and its settings.
func (d *decoder) driver(n *yaml.Node, to reflect.Value, path []string) error {
	const setting = "driver"
	name := n
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == setting {
			name = resolveAlias(n.Content[i+1])
		}
	}
	if name.Kind != yaml.ScalarNode {
		return errorAt(n, path, "needs the setting %s: choose %s", setting, suggest.OneOf(driverNames()))
	}
	t := drivers[name.Value]
	if t == nil {
		return &decodeError{path, name.Line, suggest.Unknown(setting, name.Value, driverNames())}
	}
	chosen := reflect.New(t)
	to.Set(chosen)
	if name == n {
		return nil
	}
	return d.fields(n, chosen.Elem(), path, setting)
}

// padded matches a number with leading zeros, which the library would read as octal.
var padded = regexp.MustCompile(`^([+-]?)0+([0-9]+)$`)

func decodeScalar(n *yaml.Node, to reflect.Value, path []string) error {
	var err error
	want := "a number"
	if to.Kind() != reflect.String && n.Style == 0 && padded.MatchString(n.Value) {
		n = &yaml.Node{Kind: n.Kind, Line: n.Line, Value: padded.ReplaceAllString(n.Value, "$1$2")}
	}
	switch {
	case to.Kind() == reflect.String:
		return decodeText(n, to, path)
	case to.Type() == reflect.TypeFor[time.Duration]():
		var duration time.Duration
		duration, err = time.ParseDuration(n.Value)
		to.SetInt(int64(duration))
		want = "a duration with a unit, such as 500ms, 30s or 2m"
	case to.Kind() == reflect.Bool:
		want, err = "true or false", n.Decode(to.Addr().Interface())
	case to.CanFloat():
		err = n.Decode(to.Addr().Interface())
	default:
		// The library would round a fraction down.
		want, err = "a whole number", n.Decode(to.Addr().Interface())
		if n.ShortTag() != "!!int" {
			err = strconv.ErrSyntax
		}
	}
	switch {
	case n.Kind != yaml.ScalarNode:
		return errorAt(n, path, "expected %s", want)
	case err != nil:
		return errorAt(n, path, "expected %s, got %.64q", want, n.Value)
	}
	return nil
}

func decodeText(n *yaml.Node, to reflect.Value, path []string) error {
	if n.Kind == yaml.MappingNode {
		return errorAt(n, path, "expected text: put it in quotes if it begins with a brace or contains \": \"")
	}
	value := n.Value
	for i, element := range n.Content {
		if element.ShortTag() != "!!int" {
			return errorAt(n, path, "expected text, not a list")
		}
		if i > 0 {
			value += ","
		}
		value += resolveAlias(element).Value
	}
	to.SetString(value)
	return nil
}
