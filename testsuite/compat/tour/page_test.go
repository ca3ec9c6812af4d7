package tour

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	root        = "../../.."
	shellPrompt = "$ "
	devPrompt   = "holdfast> "
	omission    = "..."
	// testTimes matches the durations in the output of go test.
	testTimes = `\(\d+\.\d+s\)|\t(?:\d+\.\d+s|\(cached\))`
)

var (
	fencedBlock = regexp.MustCompile("(?ms)^(?:<!-- varies: ([^\n]*) -->\n)?```(\\w*)\n(.*?)^```$")
	// fileLink matches a relative link without an anchor.
	fileLink = regexp.MustCompile(`\[([^\]]*)\]\(([^):#]+)\)`)
	goName   = regexp.MustCompile("^`(?:\\w+\\.)?(\\w+)`$")
	indent   = regexp.MustCompile(`(?m)^[ \t]+`)
	trailing = regexp.MustCompile(`(?m)[ \t\r]+$`)
)

type page struct{ path, text string }

type block struct{ varies, language, text string }

// command is a command of a page, with the output that the page shows.
type command struct{ prompt, line, shown, varies string }

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

// eachPage runs a subtest for each page. .ci/changed.sh names the same pages.
func eachPage(t *testing.T, test func(*testing.T, page)) {
	paths, err := filepath.Glob(root + "/docs/tour/[0-9]*.md")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range append(paths, root+"/docs/start/first-cluster.md") {
		t.Run(filepath.Base(path), func(t *testing.T) { test(t, page{path, read(t, path)}) })
	}
}

func (p page) blocks() (blocks []block) {
	for _, m := range fencedBlock.FindAllStringSubmatch(p.text, -1) {
		blocks = append(blocks, block{varies: m[1], language: m[2], text: m[3]})
	}
	return blocks
}

func (p page) commands(t *testing.T) (commands []command) {
	for _, b := range p.blocks() {
		if b.language != "console" {
			continue
		}
		first := len(commands)
		for line := range strings.Lines(b.text) {
			if prompt := promptOf(line); prompt != "" {
				commands = append(commands, command{prompt: prompt, line: strings.TrimSpace(line[len(prompt):]), varies: b.varies})
				continue
			}
			require.Greater(t, len(commands), first, "a block must begin with a command:\n%s", b.text)
			commands[len(commands)-1].shown += line
		}
	}
	return commands
}

func promptOf(line string) string {
	for _, prompt := range []string{shellPrompt, devPrompt} {
		if strings.HasPrefix(line, prompt) {
			return prompt
		}
	}
	return ""
}

// pattern turns whole lines with omissions into a regular expression.
func pattern(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == omission {
			b.WriteString(`(?:.*\n)*`)
		} else {
			b.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), regexp.QuoteMeta(omission), ".*"))
		}
	}
	return b.String()
}

// shows reports whether the page is right about an output of the command.
func (c command) shows(output string) bool {
	varying := testTimes
	if c.varies != "" {
		varying += "|" + c.varies
	}
	mask := func(text string) string {
		return regexp.MustCompile(varying).ReplaceAllString(trailing.ReplaceAllString(text, ""), "*")
	}
	return regexp.MustCompile(`\A` + pattern(mask(c.shown)) + `\z`).MatchString(mask(output))
}

// isExcerpt reports whether a text consists of whole lines of a file, apart from indentation.
func isExcerpt(text, file string) bool {
	return regexp.MustCompile(`(?m)^` + pattern(indent.ReplaceAllString(text, ""))).MatchString(indent.ReplaceAllString(file, ""))
}

// declares reports whether Go code declares a function, method or type.
func declares(code, name string) bool {
	return regexp.MustCompile(`(?m)^(func (\([^)]*\) )?|type )` + name + `\b`).MatchString(code)
}

// Goal: the pages quote the code as it is, and send the reader to functions that exist. Method:
// look for each block and each name in the files that the page links.
func TestPagesQuoteTheFilesThatTheyLink(t *testing.T) {
	eachPage(t, func(t *testing.T, p page) {
		var files []string
		for _, link := range fileLink.FindAllStringSubmatch(p.text, -1) {
			text, target := link[1], link[2]
			if ext := filepath.Ext(target); ext == "" || ext == ".md" {
				continue
			}
			file := read(t, filepath.Join(filepath.Dir(p.path), target))
			files = append(files, file)
			if name := goName.FindStringSubmatch(text); name != nil && strings.HasSuffix(target, ".go") {
				assert.True(t, declares(file, name[1]), "%s does not declare %s: update the link in %s", target, text, p.path)
			}
		}
		for _, b := range p.blocks() {
			quoted := func(file string) bool { return isExcerpt(b.text, file) }
			if b.language != "" && b.language != "console" && !slices.ContainsFunc(files, quoted) {
				t.Errorf("no file that %s links has these lines; copy the current ones into the page:\n%s", p.path, b.text)
			}
		}
	})
}

// Goal: the comparisons can fail, and tolerate only what a page omits or marks. Method: right and
// wrong claims about one output and one file.
func TestWrongPagesAreNoticed(t *testing.T) {
	const output = "seed 7: pass\ntwo\nthree\nok  \tpkg\t0.25s\n"
	shows := func(marker, shown string) bool {
		commands := page{text: marker + "```console\n$ run\n" + shown + "```\n"}.commands(t)
		require.Len(t, commands, 1)
		return commands[0].shows(output)
	}
	const digitsVary = "<!-- varies: \\d+ -->\n"
	require.True(t, shows("", output))
	require.True(t, shows("", "seed ...: pass\n...\nok  \tpkg\t(cached)\n"))
	require.True(t, shows(digitsVary, "seed 12: pass\n...\n"))
	require.False(t, shows(digitsVary, "seed 12: violation\n...\n"))
	for _, wrong := range []string{"", "seed 12: pass\n...\n", "seed 7: pass\n", "two\n...\n", "...\nthree\n...\ntwo\n...\n", "seed ...three\n...\n"} {
		require.False(t, shows("", wrong), wrong)
	}

	const file = "func (r *T) name() {\n\ta()\n\tb()\n}\n"
	require.True(t, isExcerpt("a()\n...\n}\n", file))
	require.False(t, isExcerpt("a()\n}\n", file))
	require.False(t, isExcerpt("name() {\n", file))
	require.True(t, declares(file, "name"))
	require.False(t, declares(file, "a"))
}
