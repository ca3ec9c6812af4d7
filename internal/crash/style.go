package crash

// SectorSize is the unit in which a power loss keeps or loses data, in bytes.
const SectorSize = 512

// Random is a source of randomness, such as a *rand.Rand.
type Random interface {
	IntN(n int) int
	Float64() float64
}

// Style says how a power loss treats what is not synced. The zero value loses all of it.
type Style struct {
	// Keep is the probability that a sector or a change of names survives.
	Keep float64
	// Prefix keeps the first writes or changes, up to a random one, instead of deciding for each.
	Prefix bool
	// Partial rules out that everything or nothing survives, unless there is only one thing to
	// lose. It needs Prefix, or a Keep that is neither 0 nor 1.
	Partial bool
	// Sector, if it is not 0, replaces SectorSize. A larger sector keeps whole pages or files.
	Sector int64
	// Torn is the probability that a lost sector is torn inside.
	Torn float64
	// Growth is the probability that a file keeps its new size although its new end is lost, and
	// Truncation the probability that a truncation survives although no later write does.
	Growth, Truncation float64
}

// chance draws nothing if the probability is 0.
func chance(r Random, p float64) bool { return p > 0 && r.Float64() < p }

// maxDraws bounds the attempts to satisfy Style.Partial.
const maxDraws = 64
