package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// judgeLock finds two owners that certainly held the lock at the same time.
func judgeLock(ops []*Operation) (why string, core []*Operation) {
	releases := map[string][]*Operation{}
	for _, o := range ops {
		if o.Action == Release {
			releases[o.Value] = append(releases[o.Value], o)
		}
	}
	// An owner certainly has the lock until it may have been released.
	type held struct {
		by, release *Operation
		until       int64
	}
	var all []held
	for _, o := range ops {
		if o.Action != Acquire || !o.answered() || !o.Yes {
			continue
		}
		h := held{by: o, until: Never}
		for _, r := range releases[o.Value] { // by their calls
			if r.Return > o.Return {
				h.release, h.until = r, r.Call
				break
			}
		}
		if h.until > o.Return {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, func(a, b held) int { return cmp.Compare(a.by.Return, b.by.Return) })
	for i := 1; i < len(all); i++ {
		a, b := all[i-1], all[i]
		if a.by.Value == b.by.Value || a.until < b.by.Return {
			continue
		}
		core = []*Operation{a.by, b.by}
		if a.release != nil {
			core = append(core, a.release)
		}
		return fmt.Sprintf("%s and %s held the lock at the same time", quote(a.by.Value), quote(b.by.Value)), core
	}
	return "", nil
}

// checkLock decides one lock.
func checkLock(c *checking, ops []*Operation) decision {
	if why, core := judgeLock(relevant(ops)); core != nil {
		return decision{why: why, core: core}
	}
	return c.search(ops)
}
