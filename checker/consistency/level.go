package consistency

import (
	"fmt"
	"slices"
	"strings"
)

// Level is a consistency guarantee. The zero value stands for StrictSerializable.
type Level string

const (
	// StrictSerializable means that transactions take effect one at a time, each between its call
	// and its return. For single operations, this is linearizability.
	StrictSerializable Level = "strict-serializable"
	// Serializable means that transactions take effect one at a time, in any order.
	Serializable Level = "serializable"
	// SnapshotIsolation means that each transaction reads from one snapshot of the committed state,
	// and that no other transaction writes its keys between that snapshot and its commit.
	SnapshotIsolation Level = "snapshot-isolation"
	// ReadCommitted means that reads return only what earlier transactions committed.
	ReadCommitted Level = "read-committed"
	// ReadUncommitted means that the writes of committed transactions have one order on all keys.
	ReadUncommitted Level = "read-uncommitted"
	// Eventual means that the final reads of a set or counter reflect all acknowledged updates.
	Eventual Level = "eventual"
)

// Isolation returns the isolation levels of transactions, from the weakest to the strongest. Each
// level implies the levels before it.
func Isolation() []Level {
	return []Level{ReadUncommitted, ReadCommitted, SnapshotIsolation, Serializable, StrictSerializable}
}

// Parse returns the level with the given name. It ignores case, accepts spaces and underscores for
// hyphens, and accepts "linearizable" for StrictSerializable.
func Parse(name string) (Level, error) {
	l := Level(strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(name)))
	switch {
	case l == "linearizable":
		return StrictSerializable, nil
	case l == Eventual, slices.Contains(Isolation(), l):
		return l, nil
	}
	return "", fmt.Errorf("unknown consistency level %q: use %s, %s, %s, %s, %s or %s", name,
		StrictSerializable, Serializable, SnapshotIsolation, ReadCommitted, ReadUncommitted, Eventual)
}

// Strict reports whether l is StrictSerializable or the zero value.
func (l Level) Strict() bool { return l == "" || l == StrictSerializable }
