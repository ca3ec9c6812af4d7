package commitcheck

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// aboutRead returns the subject of a read from a state machine. current reports whether the
// specification still has the locks of the machine's applied index.
func (c *Checker) aboutRead(m *machine.Machine) (about subject, current bool) {
	about.partition = m.Group()
	about.index, _ = m.Applied()
	return about, about.index >= c.partition(about.partition).locksChanged
}

// KeyRead reports that a linearizable read has read a key from a state machine.
func (c *Checker) KeyRead(m *machine.Machine, key []byte) {
	if about, current := c.aboutRead(m); current {
		about.key = key
		c.take(readKey, about, c.partition(about.partition).cover(string(key)))
	}
}

// PrefixRead reports that a linearizable scan has read the keys with a prefix.
func (c *Checker) PrefixRead(m *machine.Machine, prefix []byte) {
	c.RangeRead(m, kvop.PrefixRange(prefix))
}

// RangeRead reports that a linearizable read has read the keys in a range.
func (c *Checker) RangeRead(m *machine.Machine, r kvop.Range) {
	if about, current := c.aboutRead(m); current {
		c.readRange(about, boundsOf(r))
	}
}

// readRange reads all keys in a range, including the absent ones. Only keys that a prepared part
// uses can fail the guard, so only their witnesses take a step.
func (c *Checker) readRange(about subject, bounds machine.RangeLock) {
	partition := c.partition(about.partition)
	for _, p := range partition.prepared {
		for _, name := range p.witnesses(bounds) {
			if inRange(bounds, name) {
				about.key = []byte(name)
				c.take(readKey, about, partition.cover(name))
			}
		}
	}
}

// Viewed implements machine.Observer.
func (c *Checker) Viewed(m *machine.Machine) {
	if about, current := c.aboutRead(m); current {
		if prepared := c.partition(about.partition).prepared; len(prepared) > 0 {
			about.part = prepared[0].entry
		}
		c.take(readPartition, about, interp.Value(about.partition))
	}
}
