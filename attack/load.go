package attack

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/etcd"
	"github.com/holdfastdb/holdfast/attack/driver/exec"
	"github.com/holdfastdb/holdfast/attack/driver/http"
	"github.com/holdfastdb/holdfast/attack/driver/redis"
	"github.com/holdfastdb/holdfast/attack/template"
)

// maxFileBytes is the size limit of a test's file.
const maxFileBytes = 1 << 20

// drivers are the built-in drivers, by their names in a file.
var drivers = map[string]reflect.Type{
	"redis": reflect.TypeFor[redis.Driver](),
	"etcd":  reflect.TypeFor[etcd.Driver](),
	"http":  reflect.TypeFor[http.Driver](),
	"exec":  reflect.TypeFor[exec.Driver](),
}

func driverNames() []string { return slices.Sorted(maps.Keys(drivers)) }

// Load reads a test from a YAML file. A mistake in the file is an *InvalidError.
func Load(file string) (*Test, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the test: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the test: %w", err)
	}
	if len(text) > maxFileBytes {
		return nil, &InvalidError{File: file, Err: errors.New("the file is larger than 1 MiB, so it is probably not a test")}
	}
	return parse(file, text)
}

func parse(file string, text []byte) (*Test, error) {
	t := &Test{
		Name:   strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)),
		source: &source{file: file, text: text},
	}
	var err error
	if t.source.lines, err = decode(text, t); err != nil {
		return nil, t.source.locate(err)
	}
	if !filepath.IsAbs(t.Here) {
		t.Here = filepath.Join(filepath.Dir(file), t.Here)
	}
	if err := t.Validate(); err != nil {
		return nil, err
	}
	return t, nil
}

// source is the file of a test.
type source struct {
	file  string
	text  []byte
	lines settingLines
}

// locate turns a mistake into an *InvalidError, with its line if the source is not nil.
func (s *source) locate(err error) error {
	invalid := &InvalidError{Err: err}
	var path []string
	if e, ok := errors.AsType[*driver.SettingError](err); ok {
		path = e.Path
	}
	if e, ok := errors.AsType[*decodeError](err); ok {
		path, invalid.Line = e.path, e.line
	}
	invalid.Setting = s.settingName(path)
	if s == nil {
		return invalid
	}
	invalid.File = s.file
	lines := bytes.Split(s.text, []byte("\n"))
	if invalid.Line == 0 {
		invalid.Line = s.lines.of(path)
	}
	invalid.Line = min(invalid.Line, len(lines))
	if e, ok := errors.AsType[*template.Error](err); ok && invalid.Line > 0 {
		// A command often spans several lines.
		has := func(line []byte) bool { return bytes.Contains(line, []byte(e.Placeholder)) }
		invalid.Line += max(0, slices.IndexFunc(lines[invalid.Line-1:], has))
	}
	if invalid.Line > 0 {
		invalid.Source = strings.Map(printable, string(lines[invalid.Line-1]))
	}
	return invalid
}

// printable removes the characters that would disturb a terminal, or that come from UTF-16.
func printable(r rune) rune {
	if r == '\t' || strconv.IsPrint(r) && r != '\uFFFD' {
		return r
	}
	return -1
}

// settingName writes a path as faults[0].for. It omits the index of a list that the file has
// abbreviated to its only element.
func (s *source) settingName(path []string) string {
	var name string
	for i, part := range path {
		switch _, err := strconv.Atoi(part); {
		case err != nil:
			name += "." + part
		case s == nil || s.lines.has(path[:i+1]):
			name += "[" + part + "]"
		}
	}
	return strings.TrimPrefix(name, ".")
}
