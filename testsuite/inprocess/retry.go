package inprocess

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// Persist repeats a step until it succeeds or ctx ends, and returns its last error.
func Persist(ctx context.Context, step func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
		err := step(attempt)
		cancel()
		if err == nil || !sleep.For(ctx, 50*time.Millisecond+rand.N(100*time.Millisecond)) {
			return err
		}
	}
}

// ErrorOf drops the response of a call.
func ErrorOf[R any](_ R, err error) error { return err }
