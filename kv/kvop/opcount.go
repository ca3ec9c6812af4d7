package kvop

import "github.com/holdfastdb/holdfast/kv/feature"

const (
	// PortableOps is the number of operations that a command may have at every feature level. It
	// also bounds a read, whose result has no other limit.
	PortableOps = 128
	// MaxWrites bounds the operations of a transaction other than Gets, and MaxOps all of them. The
	// Gets let a transaction depend on more keys than it may write.
	MaxWrites = writeFactor * PortableOps
	MaxOps    = totalFactor * PortableOps

	// GetFactor times PortableOps bounds all operations of a command at feature.LevelBounds.
	GetFactor = 16
	// writeFactor and totalFactor apply from feature.LevelDeletion on.
	writeFactor, totalFactor = 8, 32
)

// OpCount is the size of a command, or a limit on it.
type OpCount struct {
	// Writes is the number of operations other than Gets, and Total that of all operations.
	Writes, Total int
}

// OpLimit returns the limit of a feature level. portable is PortableOps, except in tests.
func OpLimit(level uint64, portable int) OpCount {
	switch {
	case level >= feature.LevelDeletion:
		return OpCount{Writes: writeFactor * portable, Total: totalFactor * portable}
	case level >= feature.LevelBounds:
		return OpCount{Writes: portable, Total: GetFactor * portable}
	}
	return OpCount{Writes: portable, Total: portable}
}

// Add counts an operation.
func (c *OpCount) Add(kind Kind) {
	c.Total++
	if kind != Get {
		c.Writes++
	}
}

// Within reports whether a command of this size does not exceed the limit.
func (c OpCount) Within(limit OpCount) bool {
	return c.Writes <= limit.Writes && c.Total <= limit.Total
}
