package attack

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"
)

// ScriptFile is the file in the directory of a run that has its faults as a script.
const ScriptFile = "script.yaml"

// Save writes the script, the seed and the duration of a test to a file. If the test was loaded
// from a file, the other settings of that file are copied, so that the new file can be run.
func (t Test) Save(file string) error {
	here, err := filepath.Abs(t.Here)
	if err != nil {
		return err
	}
	settings := &yaml.Node{Kind: yaml.MappingNode}
	if t.source != nil {
		var document yaml.Node
		if err := yaml.Unmarshal(t.source.text, &document); err != nil {
			return err
		}
		settings = document.Content[0]
		inlineAliases(settings)
	}
	var own yaml.Node
	err = own.Encode(struct {
		Name   string        `yaml:"name"`
		Here   string        `yaml:"here"`
		Seed   uint64        `yaml:"seed"`
		For    time.Duration `yaml:"for"`
		First  *bool         `yaml:"crash-first-start,omitempty"`
		Script []Step        `yaml:"script"`
	}{t.Name, here, t.Seed, t.For, t.CrashFirstStart, t.Script})
	if err != nil {
		return err
	}
	for _, step := range own.Content[len(own.Content)-1].Content {
		step.Style = yaml.FlowStyle // A step on each line is easy to edit.
	}
	var kept []*yaml.Node
	for pair := range slices.Chunk(settings.Content, 2) {
		if !slices.Contains([]string{"name", "here", "seed", "for", "crash-first-start", "script", "faults"}, pair[0].Value) {
			kept = append(kept, pair...)
		}
	}
	settings.Content, settings.Style = slices.Concat(kept, own.Content), 0
	var text bytes.Buffer
	out := yaml.NewEncoder(&text)
	out.SetIndent(2)
	if err := errors.Join(out.Encode(settings), out.Close()); err != nil {
		return fmt.Errorf("encoding the script: %w", err)
	}
	return os.WriteFile(file, text.Bytes(), 0o644)
}

// inlineAliases replaces aliases by their values, since the setting with the anchor may be dropped.
func inlineAliases(n *yaml.Node) {
	n.Anchor = ""
	for i, child := range n.Content {
		n.Content[i] = resolveAlias(child)
		inlineAliases(n.Content[i])
	}
}

// withScript returns the test with a script in place of its faults.
func (t Test) withScript(script []Step, lasting time.Duration) Test {
	if t.firstStartObstacle() == "" {
		t.CrashFirstStart = new(true) // A script would otherwise leave it out.
	}
	t.Faults, t.Script, t.For = nil, script, max(time.Second, lasting.Round(time.Second/10))
	return t
}
