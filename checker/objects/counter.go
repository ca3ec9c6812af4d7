package objects

import "fmt"

// judgeCounter finds answers that are out of bounds.
func judgeCounter(ops []*Operation) (why string, core []*Operation) {
	for _, r := range ops {
		if r.Action != Count {
			continue
		}
		low, high := int64(0), int64(0)
		for _, a := range ops {
			switch {
			case a.Action != Add || r.before(a):
			case a.before(r):
				low, high = low+a.Number, high+a.Number
			default:
				low, high = low+min(a.Number, 0), high+max(a.Number, 0)
			}
		}
		if r.Number < low || r.Number > high {
			return fmt.Sprintf("the counter was %d, but all that had been added by then makes %s", r.Number, span(low, high)), []*Operation{r}
		}
	}
	return "", nil
}

func span(low, high int64) string {
	if low == high {
		return fmt.Sprint(low)
	}
	return fmt.Sprintf("%d to %d", low, high)
}

// checkCounter decides one counter.
func checkCounter(c *checking, ops []*Operation) decision {
	if why, core := judgeCounter(relevant(ops)); core != nil {
		return decision{why: why, core: core}
	}
	return c.search(ops)
}
