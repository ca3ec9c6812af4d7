package overlay

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// SwitchVariable is the environment variable that holds the ID of the bug to switch on.
const SwitchVariable = "PLANTED_BUG"

// switchesFile is the file that an overlay adds to each affected package.
const switchesFile = "planted_switches.go"

var validID = regexp.MustCompile(`^[A-Za-z0-9-]+$`)

// Overlay collects bugs for one source tree.
type Overlay struct {
	root     string
	packages map[string]*sourcePackage
	// changed has the variants in each file, in the order in which their bugs were added.
	changed map[*sourceFile][]*variant
}

// New returns an overlay without bugs for the source tree at root.
func New(root string) (*Overlay, error) {
	root, err := RealPath(root)
	if err != nil {
		return nil, err
	}
	return &Overlay{root: root, packages: make(map[string]*sourcePackage), changed: make(map[*sourceFile][]*variant)}, nil
}

// RealPath returns the absolute path of a directory without symbolic links. The go command silently
// ignores a replaced file whose path it spells differently.
func RealPath(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(dir)
}

// Root returns the directory in which the go command must run for the overlay to take effect.
func (o *Overlay) Root() string { return o.root }

// Add adds a bug. If one of its edits does not apply, Add returns an error and adds nothing.
func (o *Overlay) Add(id string, edits []Edit) error {
	if !validID.MatchString(id) {
		return fmt.Errorf("the ID %q must consist of letters, digits and hyphens", id)
	}
	variants, err := o.variants(id, edits)
	if err != nil {
		return err
	}
	for _, v := range variants {
		o.changed[v.of.file] = append(o.changed[v.of.file], v)
	}
	return nil
}

func (o *Overlay) load(name string) (*sourcePackage, error) {
	dir := filepath.Join(o.root, filepath.FromSlash(name))
	if pkg := o.packages[dir]; pkg != nil {
		return pkg, nil
	}
	pkg, err := loadPackage(dir)
	if err != nil {
		return nil, fmt.Errorf("cannot read package %q: %w", name, err)
	}
	o.packages[dir] = pkg
	return pkg, nil
}

// Files returns the contents of all replaced and added files, by their path in the source tree.
func (o *Overlay) Files() map[string]string {
	files := make(map[string]string)
	bugs := make(map[*sourcePackage][]string)
	for file, variants := range o.changed {
		files[file.path] = render(file, variants)
		for _, v := range variants {
			bugs[file.pkg] = append(bugs[file.pkg], v.bug)
		}
	}
	for pkg, ids := range bugs {
		// Equal bugs must yield equal files, or the build cache would never be hit.
		slices.Sort(ids)
		files[filepath.Join(pkg.dir, switchesFile)] = renderSwitches(pkg.name, slices.Compact(ids))
	}
	return files
}

// switchName is the name of the variable that is true if a bug is on. The names of the bug's
// functions end with it.
func switchName(id string) string { return "planted_" + strings.ReplaceAll(id, "-", "_") }
