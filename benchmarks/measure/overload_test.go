package measure

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnOpenLoopKeepsItsRateWhileNoCallSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var puts putCounter
		defer openLoop(t.Context(), 100, time.Second, func(ctx context.Context) error {
			puts.started.Add(1)
			if deadline, _ := ctx.Deadline(); time.Until(deadline) != time.Second {
				t.Errorf("a call has %v until its deadline", time.Until(deadline))
			}
			<-ctx.Done()
			return ctx.Err()
		})()
		time.Sleep(time.Millisecond)
		if offered, _ := puts.rates(t.Context(), 5*time.Second); offered != 100 {
			t.Errorf("%v calls per second were offered", offered)
		}
	})
}
