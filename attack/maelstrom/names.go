package maelstrom

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/engine"
)

// Names are the names by which programs know the nodes. The engine's node 1 is the first.
type Names []string

// Numbered returns the names that the flag --node-count gives to the nodes: n0, n1 and so on.
func Numbered(count int) (Names, error) {
	if err := engine.CheckRange("node-count", count, 1, maxNodes); err != nil {
		return nil, err
	}
	names := make(Names, count)
	for i := range names {
		names[i] = fmt.Sprint("n", i)
	}
	return names, nil
}

// name returns the name of the node with an ID.
func (n Names) name(id uint64) string { return n[id-1] }

// id returns the ID of the node with a name, or 0.
func (n Names) id(name string) uint64 { return uint64(slices.Index(n, name) + 1) }

// validName matches the names that are safe as the names of files.
var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

func (n Names) validate() error {
	if len(n) < 1 || len(n) > maxNodes {
		return driver.Settingf("nodes", "must name between 1 and %d nodes, got %d", maxNodes, len(n))
	}
	services := newServices(0)
	for i, name := range n {
		switch _, isClient := numbered(name, "c"); {
		case !validName.MatchString(name):
			return driver.Settingf("nodes", "%.80q is not a valid name: use up to 64 letters, digits, dots, hyphens and underscores", name)
		case isClient || services[name] != nil:
			return driver.Settingf("nodes", "%s is the name of a client or a service", name)
		case name == "attack":
			return driver.Settingf("nodes", "a node cannot be named attack, because attack.log is the log of the run")
		case slices.Contains(n[:i], name):
			return driver.Settingf("nodes", "%s is named twice", name)
		}
	}
	return nil
}
