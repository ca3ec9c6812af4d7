package zone_test

import (
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/checker/history"
)

// corrupt changes a few responses and event times.
func corrupt(rng *rand.Rand, h *history.History) {
	for range 1 + rng.IntN(8) {
		op := &h.Operations[rng.IntN(len(h.Operations))]
		other := &h.Operations[rng.IntN(len(h.Operations))]
		_, observed := op.Observed()
		_, also := other.Observed()
		responded := op.Outcome == history.OK
		switch choice := rng.IntN(9); {
		case choice == 0 && responded && (observed || op.Wrote()):
			op.Result.Version = uint64(1 + rng.IntN(2*len(h.Operations)))
		case choice == 1 && observed && other.Value != "":
			op.Result.Value = other.Value
		case choice == 2 && observed && also:
			// A stale response, or one from the future.
			op.Result.Value, op.Result.Version = other.Result.Value, other.Result.Version
		case choice == 3 && observed && op.Kind != history.PutIfAbsent:
			op.Result.Found, op.Result.Value, op.Result.Version = false, "", 0
		case choice == 4 && responded && op.Kind == history.Erase:
			op.Result.Found = !op.Result.Found
			if !op.Result.Found {
				op.Result.Version = 0
			}
		case choice == 5 && observed && op.Result.Version != 0 && op.Kind != history.CASVersion:
			op.Result.Version = 0
		case choice == 6:
			shorten(h, op)
		case choice == 7 && responded && other.Outcome == history.OK:
			// The same responses, with their times swapped.
			op.Input, other.Input = other.Input, op.Input
			op.Result, other.Result = other.Result, op.Result
		case choice == 8 && op.Wrote() && other.Wrote():
			op.Result.Version, other.Result.Version = other.Result.Version, op.Result.Version
		}
	}
}

// shorten moves a return to right after the call, and everything between one event later.
func shorten(h *history.History, op *history.Operation) {
	if op.Return == history.Never || op.Return == op.Call+1 {
		return
	}
	from, to := op.Call+1, op.Return
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Call >= from && o.Call < to {
			o.Call++
		}
		if o.Return >= from && o.Return < to {
			o.Return++
		}
	}
	op.Return = from
}

// pointers is a history of one key as Check takes it.
func pointers(h *history.History) []*history.Operation {
	list := make([]*history.Operation, len(h.Operations))
	for i := range list {
		list[i] = &h.Operations[i]
	}
	return list
}
