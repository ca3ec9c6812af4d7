package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/bounded"
	"github.com/holdfastdb/holdfast/internal/suggest"
	"github.com/holdfastdb/holdfast/internal/yamlsyntax"
)

// Known lists the names that a configuration file may use.
type Known struct {
	// Commands has the settings of each command, keyed by its path without the program's name, such
	// as "server" or "check history".
	Commands map[string][]string
	// Aliases maps the alternative paths of commands to their main paths.
	Aliases map[string]string
}

func (k Known) settings() []string {
	var all []string
	for _, names := range k.Commands {
		all = append(all, names...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// entry is one value of the file.
type entry struct {
	value string
	line  int
	// several is set for a mapping, or a list with more than one element.
	several bool
}

// file is a configuration file that has been read.
type file struct {
	path     string
	top      map[string]entry
	sections map[string]map[string]entry
}

// find returns the file's entry for a setting of a command.
func (f *file) find(command, name string) (entry, bool) {
	if f == nil {
		return entry{}, false
	}
	if e, ok := f.sections[command][name]; ok {
		return e, true
	}
	e, ok := f.top[name]
	return e, ok
}

// maxFileBytes bounds a configuration file.
const maxFileBytes = 1 << 20

func readFile(path string, known Known) (*file, error) {
	data, err := bounded.ReadFile(path, maxFileBytes)
	if err != nil {
		return nil, exit.With(exit.Usage, fmt.Errorf("cannot read the configuration file: %w", err),
			"check the path given with --config or HOLDFAST_CONFIG")
	}
	f := &file{path: path, top: map[string]entry{}, sections: map[string]map[string]entry{}}
	root, err := parse(data)
	if err != nil {
		return nil, exit.Usagef("correct the file", "configuration file %s: %w", path, err)
	}
	if isNull(root) {
		return f, nil
	}
	if err := f.load(root, known); err != nil {
		return nil, exit.Usagef("correct the file; `holdfast config show COMMAND` lists the settings",
			"configuration file %s: %w", path, err)
	}
	return f, nil
}

// parse returns the only YAML document of a file, or nil if the file has none.
func parse(data []byte) (*yaml.Node, error) {
	var root *yaml.Node
	for dec := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var doc yaml.Node
		err := dec.Decode(&doc)
		switch {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			line, problem := yamlsyntax.Locate(data)
			return nil, fmt.Errorf("line %d: not valid YAML: %s", line, problem)
		case isNull(doc.Content[0]):
		case root != nil:
			return nil, fmt.Errorf("line %d: the file must be one YAML document: remove the --- before this line", doc.Content[0].Line)
		default:
			root = doc.Content[0]
		}
	}
}

// isNull reports whether a node has no value.
func isNull(n *yaml.Node) bool { return n == nil || n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// once rejects a mapping with a duplicate name. The YAML parser checks this only when it decodes
// into Go values.
func once(mapping *yaml.Node) error {
	first := map[string]int{}
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		name := mapping.Content[i]
		if line, twice := first[name.Value]; twice {
			return fmt.Errorf("line %d: %q is set twice, first in line %d", name.Line, name.Value, line)
		}
		first[name.Value] = name.Line
	}
	return nil
}

func (f *file) load(root *yaml.Node, known Known) error {
	if root.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: expected `name: value`", root.Line)
	}
	if err := once(root); err != nil {
		return err
	}
	all := known.settings()
	for i := 0; i+1 < len(root.Content); i += 2 {
		name, value := root.Content[i], root.Content[i+1]
		// A command and a setting may have the same name, such as cluster. The setting then takes
		// precedence.
		command := cmp.Or(known.Aliases[name.Value], name.Value)
		if names, ok := known.Commands[command]; ok && (value.Kind == yaml.MappingNode || isNull(value)) && !slices.Contains(all, name.Value) {
			if f.sections[command] != nil {
				return fmt.Errorf("line %d: command %s has two sections", name.Line, command)
			}
			section, err := loadSettings(value, names, "command "+name.Value)
			if err != nil {
				return err
			}
			f.sections[command] = section
			continue
		}
		if part := within(name.Value, known); part != "" && value.Kind == yaml.MappingNode {
			return fmt.Errorf("line %d: %q is a setting with one value; a subcommand has its own section, e.g. %q", name.Line, name.Value, part)
		}
		e, err := loadSetting(name, value, all, "any command")
		if err != nil {
			return err
		}
		f.top[name.Value] = e
	}
	return nil
}

// within returns the path of a subcommand of the command, or "" if it has none.
func within(command string, known Known) string {
	if _, ok := known.Commands[command]; !ok {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(known.Commands)) {
		if strings.HasPrefix(name, command+" ") {
			return name
		}
	}
	return ""
}

func loadSettings(section *yaml.Node, names []string, of string) (map[string]entry, error) {
	if err := once(section); err != nil {
		return nil, err
	}
	out := map[string]entry{}
	for i := 0; i+1 < len(section.Content); i += 2 {
		e, err := loadSetting(section.Content[i], section.Content[i+1], names, of)
		if err != nil {
			return nil, err
		}
		out[section.Content[i].Value] = e
	}
	return out, nil
}

func loadSetting(name, value *yaml.Node, names []string, of string) (entry, error) {
	if !slices.Contains(names, name.Value) {
		hint := ""
		if near := suggest.Nearest(name.Value, names); near != "" {
			hint = fmt.Sprintf("; did you mean %q?", near)
		}
		return entry{}, fmt.Errorf("line %d: %q is not a setting of %s%s", name.Line, name.Value, of, hint)
	}
	text, err := flat(value)
	if err != nil {
		return entry{}, fmt.Errorf("line %d: %s: %w", value.Line, name.Value, err)
	}
	if value.Kind == yaml.AliasNode {
		value = value.Alias
	}
	return entry{value: text, line: name.Line, several: len(value.Content) > 1}, nil
}

// flat formats a YAML value as its flag accepts it, with commas between the elements of lists and
// mappings.
func flat(n *yaml.Node) (string, error) {
	switch n.Kind {
	case yaml.ScalarNode:
		if isNull(n) {
			return "", nil // not n.Value, which may be ~ or null
		}
		return n.Value, nil
	case yaml.AliasNode:
		return flat(n.Alias)
	case yaml.SequenceNode, yaml.MappingNode:
		return flatMany(n)
	}
	return "", errors.New("expected a value, a list or a mapping")
}

func flatMany(n *yaml.Node) (string, error) {
	step := 1
	if n.Kind == yaml.MappingNode {
		step = 2
		if err := once(n); err != nil {
			return "", err
		}
	}
	var parts []string
	for i := 0; i+step <= len(n.Content); i += step {
		for _, part := range n.Content[i : i+step] {
			if part.Kind != yaml.ScalarNode {
				return "", errors.New("values may not be nested")
			}
		}
		text := n.Content[i].Value
		if step == 2 {
			text += "=" + n.Content[i+1].Value
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ","), nil
}
