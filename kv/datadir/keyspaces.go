package datadir

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
)

// KeyspacesFile records which keyspace the node has served at each of its addresses.
const KeyspacesFile = "KEYSPACES"

// Served is an address at which the node has served a keyspace.
type Served struct {
	Keyspace, Address, URL string
	// Confirmed is set if an operator has confirmed it.
	Confirmed bool
}

const servedFormat = "%s listen=%q advertise=%q confirmed=%t"

// ReadServed returns what WriteServed has stored last. Its errors are those of ReadPeers.
func ReadServed(files env.FS, dir string) (all []Served, err error) {
	lines, _, err := readLines(files, dir, KeyspacesFile)
	for _, line := range lines {
		var s Served
		if _, err := fmt.Sscanf(line, servedFormat, &s.Keyspace, &s.Address, &s.URL, &s.Confirmed); err != nil {
			return nil, fmt.Errorf("%w: the line %q of %s: %w", ErrDamaged, line, KeyspacesFile, err)
		}
		all = append(all, s)
	}
	return all, err
}

// WriteServed replaces the record of the addresses.
func WriteServed(files env.FS, dir string, all []Served) error {
	var lines []string
	for _, s := range all {
		lines = append(lines, fmt.Sprintf(servedFormat, s.Keyspace, s.Address, s.URL, s.Confirmed))
	}
	return updateLines(files, dir, KeyspacesFile, lines)
}
