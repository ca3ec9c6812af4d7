package crash

import "slices"

// Names decides which unsynced changes of directories survive. Each change lists the names that it
// creates, replaces or removes (SURVIVAL-4), and the oldest change comes first.
func Names[Name comparable](s Style, r Random, changes [][]Name) (kept []bool) {
	for range maxDraws {
		kept = drawNames(s, r, changes)
		if !s.Partial || len(kept) < 2 || slices.Contains(kept, true) && slices.Contains(kept, false) {
			break
		}
	}
	return kept
}

func drawNames[Name comparable](s Style, r Random, changes [][]Name) []bool {
	kept := make([]bool, len(changes))
	if s.Prefix && len(changes) > 0 {
		for i := range r.IntN(len(changes) + 1) {
			kept[i] = true
		}
		return kept
	}
	stuck := map[Name]bool{}
	for i, names := range changes {
		kept[i] = chance(r, s.Keep) && !slices.ContainsFunc(names, func(n Name) bool { return stuck[n] })
		for _, n := range names {
			stuck[n] = !kept[i]
		}
	}
	return kept
}

// Synced returns the changes that a sync makes durable: those that it covers, and the earlier
// changes on which they depend (SURVIVAL-4).
func Synced[Name comparable](changes [][]Name, covers func(change int) bool) []bool {
	durable, needed := make([]bool, len(changes)), map[Name]bool{}
	for i, names := range slices.Backward(changes) {
		durable[i] = covers(i) || slices.ContainsFunc(names, func(n Name) bool { return needed[n] })
		for _, n := range names {
			needed[n] = durable[i]
		}
	}
	return durable
}
