package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// manualExtras are the files outside docs that an operator needs in order to follow the manual.
var manualExtras = []string{
	"deploy/monitoring/rules.yml", "deploy/monitoring/dashboard.json", "deploy/cluster.yaml", "deploy/backup.yaml",
}

// relativeLink matches the target of a Markdown link without a scheme, and its fragment.
var relativeLink = regexp.MustCompile(`\]\(([^)#:\s]+)(#[^)\s]*)?\)`)

// manual returns the pages and pictures of the manual. They keep their paths, so that the links
// between them work, and so do the paths that messages and alerts name. Links to other files lead
// to the repository, at the commit of the release.
func (b *builder) manual() ([]file, error) {
	names := slices.Clone(manualExtras)
	err := fs.WalkDir(os.DirFS(b.root), "docs", func(name string, _ fs.DirEntry, err error) error {
		if slices.Contains([]string{".md", ".png", ".svg"}, path.Ext(name)) {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var sources []source
	for _, name := range names {
		sources = append(sources, source{name, everywhere(name, path.Join(docDir, name))})
	}
	list, err := readSources(b.root, sources)
	for i, f := range list {
		if path.Ext(f.archive) == ".md" {
			list[i].data = b.linkToRepository(f, names)
		}
	}
	return list, err
}

// linkToRepository returns a page in which the links to files that are not packaged are absolute.
func (b *builder) linkToRepository(page file, packaged []string) []byte {
	return relativeLink.ReplaceAllFunc(page.data, func(link []byte) []byte {
		parts := relativeLink.FindSubmatch(link)
		target := path.Join(path.Dir(page.archive), string(parts[1]))
		isPackaged := func(name string) bool {
			return name == target || strings.HasPrefix(target, "docs/") && path.Dir(name) == target
		}
		if slices.ContainsFunc(packaged, isPackaged) {
			return link
		}
		return fmt.Appendf(nil, "](https://%s/blob/%s/%s%s)", modulePath, cmp.Or(b.release.commit, b.release.version), target, parts[2])
	})
}
