package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.True(t, For(ctx, -time.Hour))
		require.True(t, Until(ctx, began.Add(time.Second)))
		require.Equal(t, time.Second, time.Since(began))
		require.False(t, For(ctx, time.Hour))
		require.Equal(t, time.Minute, time.Since(began))
		require.False(t, For(ctx, 0))
	})
}
