package lint

import (
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

var (
	inlineCode = regexp.MustCompile("`[^`]+`")
	// linkTarget matches inline links and images, reference definitions, and HTML attributes.
	linkTarget = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]:\s+(\S+)|\b(?:src|srcset|href)="([^"]+)"`)
	inlineLink = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
	heading    = regexp.MustCompile(`^#{1,6}\s+(.*?)\s*$`)
	// notInAnchor matches what GitHub drops from a heading to make its anchor.
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	// pathLike matches kv/node, kv/{env,wal}, raft/paper_*_test.go, kv/node/... and kv/osio.Loop.
	pathLike     = regexp.MustCompile(`^[\w.-]+(/[\w.*{},-]*)+$`)
	alternatives = regexp.MustCompile(`\{([^{}]*)\}`)
	// afterPath matches what may follow a package path: a wildcard, or the name of a declaration.
	afterPath = regexp.MustCompile(`/\.\.\.$|/$|(\.[A-Z]\w*)+$`)
	// placeholder matches a path element that the reader replaces, as in testsuite/sim/workload/NAME.
	placeholder = regexp.MustCompile(`/[A-Z]+(/.*|\.go|\.yaml)?$`)
	goBlock     = regexp.MustCompile("(?s)```go\n(.*?)```")
	// pagePath matches the path of a page from the root, such as docs/reference/cli.md.
	pagePath = regexp.MustCompile(`\bdocs/[\w/-]+\.md|\b\w[\w/]*/README\.md`)
)

// notSources are the directories that tools and runs leave behind.
var notSources = []string{".git", "holdfast-data", "node_modules", "runs"}

// proseLine is a line of a Markdown file outside its code blocks.
type proseLine struct{ where, text string }

// manual holds the prose of all Markdown files in a tree, by path.
type manual struct {
	tree  fs.FS
	pages map[string][]proseLine
}

func loadManual(t *testing.T, tree fs.FS) manual {
	t.Helper()
	m := manual{tree, map[string][]proseLine{}}
	require.NoError(t, fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(notSources, d.Name()):
			return fs.SkipDir
		case d.IsDir() || path.Ext(name) != ".md":
			return nil
		}
		content, err := fs.ReadFile(tree, name)
		fenced := false
		for i, line := range strings.Split(string(content), "\n") {
			if strings.HasPrefix(strings.TrimSpace(line), "```") {
				fenced = !fenced
			} else if !fenced {
				m.pages[name] = append(m.pages[name], proseLine{fmt.Sprintf("%s:%d", name, i+1), line})
			}
		}
		return err
	}))
	return m
}

// link is a relative link, with its file resolved from the root of the tree.
type link struct{ where, file, anchor string }

func (m manual) links(page string) []link {
	var out []link
	for _, line := range m.pages[page] {
		for _, match := range linkTarget.FindAllStringSubmatch(inlineCode.ReplaceAllString(line.text, ""), -1) {
			target := match[1] + match[2] + match[3]
			u, err := url.Parse(target)
			switch {
			case err != nil:
				out = append(out, link{line.where, target, ""})
			case u.Scheme != "" || u.Host != "":
			case u.Path == "":
				out = append(out, link{line.where, page, u.Fragment})
			default:
				out = append(out, link{line.where, path.Join(path.Dir(page), u.Path), u.Fragment})
			}
		}
	}
	return out
}

// anchors returns the anchors that GitHub gives to the headings of a page.
func (m manual) anchors(page string) []string {
	var out []string
	seen := map[string]int{}
	for _, line := range m.pages[page] {
		match := heading.FindStringSubmatch(line.text)
		if match == nil {
			continue
		}
		text := strings.ToLower(inlineLink.ReplaceAllString(match[1], "$1"))
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(text, ""), " ", "-")
		seen[anchor]++
		if seen[anchor] > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, seen[anchor]-1)
		}
		out = append(out, anchor)
	}
	return out
}

func exists(tree fs.FS, pattern string) bool {
	matches, _ := fs.Glob(tree, pattern) // a malformed pattern matches nothing
	return len(matches) > 0
}

func (m manual) brokenLinks() []finding {
	var out []finding
	for _, page := range slices.Sorted(maps.Keys(m.pages)) {
		for _, l := range m.links(page) {
			switch {
			case !exists(m.tree, l.file):
				out = append(out, finding{l.where, l.file + " does not exist"})
			case l.anchor != "" && path.Ext(l.file) == ".md" && !slices.Contains(m.anchors(l.file), l.anchor):
				out = append(out, finding{l.where, l.file + " has no heading #" + l.anchor})
			}
		}
	}
	return out
}

// unlistedPages finds the pages below docs that no index links. An index is a README.md.
func (m manual) unlistedPages() []finding {
	listed := map[string]bool{}
	for page := range m.pages {
		if page == "README.md" || strings.HasPrefix(page, "docs/") && path.Base(page) == "README.md" {
			for _, l := range m.links(page) {
				listed[l.file] = true
			}
		}
	}
	var out []finding
	for _, page := range slices.Sorted(maps.Keys(m.pages)) {
		if strings.HasPrefix(page, "docs/") && !listed[page] {
			out = append(out, finding{page, "is in no index"})
		}
	}
	return out
}

// missingPaths finds repository paths in backticks that do not exist. A word counts as a repository
// path if it has a slash and begins with a directory of the root. Other words may be relative to a
// package that the sentence names, so a bare Go file name only has to exist somewhere.
func (m manual) missingPaths(page string) []finding {
	var out []finding
	for _, line := range m.pages[page] {
		for _, code := range inlineCode.FindAllString(line.text, -1) {
			for word := range strings.FieldsSeq(strings.Trim(code, "`")) {
				for _, p := range expandBraces(strings.TrimPrefix(word, "./")) {
					if m.isMissing(p) {
						out = append(out, finding{line.where, p + " does not exist"})
					}
				}
			}
		}
	}
	return out
}

func (m manual) isMissing(word string) bool {
	first, _, hasSlash := strings.Cut(word, "/")
	if !hasSlash {
		if path.Ext(word) != ".go" || strings.HasPrefix(word, "_") {
			return false
		}
		return !slices.ContainsFunc([]string{"", "*/", "*/*/", "*/*/*/", "*/*/*/*/"}, func(dirs string) bool { return exists(m.tree, dirs+word) })
	}
	// The directory runs is output.
	if !pathLike.MatchString(word) || !exists(m.tree, first) || first == "runs" {
		return false
	}
	return !exists(m.tree, placeholder.ReplaceAllString(afterPath.ReplaceAllString(word, ""), ""))
}

// expandBraces turns kv/{env,wal} into kv/env and kv/wal.
func expandBraces(word string) []string {
	at := alternatives.FindStringSubmatchIndex(word)
	if at == nil {
		return []string{word}
	}
	var out []string
	for choice := range strings.SplitSeq(word[at[2]:at[3]], ",") {
		out = append(out, expandBraces(word[:at[0]]+choice+word[at[1]:])...)
	}
	return out
}

// Goal: no link in the documentation leads nowhere. Method: resolve the file and the anchor of
// every relative link in every Markdown file.
func TestDocsLinksResolve(t *testing.T) {
	requireNone(t, loadManual(t, moduleFiles).brokenLinks(), "Update the link, or restore the file or heading.")
}

// Goal: a reader can find every page. Method: look for each page of docs among the links of the
// indexes.
func TestDocsPagesAreInAnIndex(t *testing.T) {
	requireNone(t, loadManual(t, moduleFiles).unlistedPages(), "Add the page to docs/README.md, or to the README.md of its folder.")
}

// Goal: the maps of the code follow the code when it moves. Method: look up every path that they
// write in backticks.
func TestDocsNameOnlyPathsThatExist(t *testing.T) {
	m := loadManual(t, moduleFiles)
	for _, page := range []string{"ARCHITECTURE.md", "CONTRIBUTING.md", "README.md", "docs/internals/glossary.md"} {
		t.Run(page, func(t *testing.T) {
			require.NotEmpty(t, m.pages[page])
			requireNone(t, m.missingPaths(page), "Write the current path.")
		})
	}
}

// Goal: comments, help texts, error messages and alerts send nobody to a page that has moved.
// Method: look up every path of a page in the sources, apart from this file, which invents some.
func TestCodeNamesOnlyPagesThatExist(t *testing.T) {
	sources := []string{".go", ".proto", ".spec", ".yaml", ".yml", ".service", ".sh", ".js", ".html"}
	var missing []finding
	require.NoError(t, fs.WalkDir(moduleFiles, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(notSources, d.Name()):
			return fs.SkipDir
		case d.IsDir() || !slices.Contains(sources, path.Ext(name)) || name == "internal/lint/docs_test.go":
			return nil
		}
		content, err := fs.ReadFile(moduleFiles, name)
		for _, page := range pagePath.FindAllString(string(content), -1) {
			if !exists(moduleFiles, page) && !exists(moduleFiles, path.Join(path.Dir(name), page)) {
				missing = append(missing, finding{name, page + " does not exist"})
			}
		}
		return err
	}))
	requireNone(t, missing, "Write the current path.")
}

// Goal: the Go code in the guides for developers compiles and prints what the guides say. Method:
// each Go block in docs/develop must be an excerpt of the client's examples, apart from
// indentation.
func TestDocsQuoteTheClientExamples(t *testing.T) {
	pages, err := fs.Glob(moduleFiles, "docs/develop/*.md")
	require.NoError(t, err)
	examples, err := fs.ReadFile(moduleFiles, "kv/client/example_test.go")
	require.NoError(t, err)
	unindent := func(code []byte) string { return strings.ReplaceAll(string(code), "\t", "") }
	quoted := 0
	for _, page := range pages {
		guide, err := fs.ReadFile(moduleFiles, page)
		require.NoError(t, err)
		for _, block := range goBlock.FindAllSubmatch(guide, -1) {
			require.True(t, strings.Contains(unindent(examples), unindent(block[1])), "%s: not in kv/client/example_test.go:\n%s", page, block[1])
			quoted++
		}
	}
	require.NotZero(t, quoted)
}

// Goal: the checks of the documentation can fail, and accept what is correct. Method: a small tree
// whose README has one correct line, followed by one mistake in each line.
func TestDocsChecksFindMistakesAndNothingElse(t *testing.T) {
	readme := []string{
		"[a](docs/a.md#the-put-call) [b](docs/a.md#limits-1) [c](https://example.com/x) `[d](gone.md)` [e](kv) " +
			"`kv/{a,b}` `go test ./kv/a/...` `kv/a.Type` `kv/*/a.go` `kv/NAME/doc.go` `a.go` `/readyz` `and/or`",
		"[file](docs/gone.md)",
		"[anchor](docs/a.md#in-a-block)",
		"[own anchor](#gone)",
		`<img src="gone.png">`,
		"`kv/{a,gone}`",
		"`go test ./kv/gone/...`",
		"`gone.go`",
	}
	m := loadManual(t, fstest.MapFS{
		"README.md":      {Data: []byte(strings.Join(readme, "\n"))},
		"docs/a.md":      {Data: []byte("# The `Put` call\n## Limits\n## Limits\n```\n# in a block\n[x](gone.md)\n```\n[up](../README.md)")},
		"docs/orphan.md": {Data: []byte("# Orphan")},
		"kv/a/a.go":      {},
		"kv/b/b.go":      {},
	})
	var places []string
	for _, f := range slices.Concat(m.brokenLinks(), m.missingPaths("README.md"), m.unlistedPages()) {
		places = append(places, strings.TrimPrefix(f.where, "README.md:"))
	}
	require.Equal(t, []string{"2", "3", "4", "5", "6", "7", "8", "docs/orphan.md"}, places)
}
