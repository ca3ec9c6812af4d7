package measure

import (
	"context"
	"errors"
	"testing"
)

// scriptedLimiter fails with the given errors, and then returns count.
type scriptedLimiter struct {
	Client
	errs  []error
	count int64
}

func (l *scriptedLimiter) Consume(context.Context, string) (int64, error) {
	if len(l.errs) == 0 {
		return l.count, nil
	}
	err := l.errs[0]
	l.errs = l.errs[1:]
	return 0, err
}

// MEAS-3: calls for which the server gave up are reported, and other errors end the measurement.
func TestLimiterCountsFailuresAndVerifiesTheCount(t *testing.T) {
	for _, c := range []struct {
		name    string
		limiter scriptedLimiter
		failed  int64
		valid   bool
	}{
		{"no failure", scriptedLimiter{count: 1}, 0, true},
		{"a lost request", scriptedLimiter{count: 0}, 0, false},
		{"a request counted twice", scriptedLimiter{count: 2}, 0, false},
		{"failures that took effect", scriptedLimiter{errs: []error{ErrGaveUp, ErrGaveUp}, count: 3}, 2, true},
		{"another error", scriptedLimiter{errs: []error{errors.New("broken")}, count: 1}, 0, false},
	} {
		var key hotKey
		if err := key.verify(t.Context(), &c.limiter); (err == nil) != c.valid || key.failed.Load() != c.failed {
			t.Errorf("%s: got error %v and %d failed calls", c.name, err, key.failed.Load())
		}
	}
}
