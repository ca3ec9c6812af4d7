package service

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSlowRequestsDoNotHideExpensiveOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := NewRequestLog(slog.New(slog.NewTextHandler(&out, nil)))
		describe := func() LoggedRequest { return LoggedRequest{Key: []byte("a\n" + strings.Repeat("k", 4000))} }
		log.Finished(slowRequest-1, expensiveBytes-1, describe)
		require.Empty(t, out.String())
		for range 1000 {
			log.Finished(time.Second, 0, describe)
		}
		log.Finished(0, expensiveBytes, describe)
		require.Equal(t, linesPerWindow, strings.Count(out.String(), "slow request"))
		require.Contains(t, out.String(), "expensive request")
		require.Equal(t, linesPerWindow+1, strings.Count(out.String(), "\n"))
		require.Less(t, out.Len(), 4000)
	})
}
