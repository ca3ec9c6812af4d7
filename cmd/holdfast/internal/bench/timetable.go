package bench

import (
	"sync/atomic"
	"time"
)

// timetable schedules operations at a fixed rate. Each time is computed from the number of the
// operation, so that errors do not add up.
type timetable struct {
	rate  float64 // per second
	total int64   // operations due before the end
	taken atomic.Int64
}

func newTimetable(rate float64, duration time.Duration) *timetable {
	return &timetable{rate: rate, total: int64(rate * duration.Seconds())}
}

// next returns how long after the start the next operation is due; false if there are no more.
func (t *timetable) next() (time.Duration, bool) {
	n := t.taken.Add(1) - 1
	if n >= t.total {
		return 0, false
	}
	return t.due(n), true
}

// drop cancels the remaining operations, and returns their number.
func (t *timetable) drop() int64 { return max(t.total-t.taken.Swap(t.total), 0) }

func (t *timetable) due(n int64) time.Duration {
	return time.Duration(float64(n) / t.rate * float64(time.Second))
}
