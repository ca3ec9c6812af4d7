package webstyle

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStylesheetLoadsNothing(t *testing.T) {
	require.NotRegexp(t, `url\(|@import|@font-face`, CSS)
}

// A browser silently ignores a variable that is not defined, so a misspelled colour would go
// unnoticed.
func TestPagesUseOnlyTheSharedColours(t *testing.T) {
	for _, path := range []string{
		"checker/report/assets/style.css",
		"cmd/holdfast/internal/console/page/style.css",
		"cmd/holdfast/internal/sim/gallery.css",
		"cmd/holdfast/internal/play/page/style.css",
	} {
		css, err := os.ReadFile("../../" + path)
		require.NoError(t, err)
		require.NotRegexp(t, `[: ]#[0-9a-f]{3,8}[; ]|rgba?\(|prefers-color-scheme`, string(css), "%s defines its own colours", path)
		for _, use := range regexp.MustCompile(`var\((--[\w-]+)\)`).FindAllStringSubmatch(string(css), -1) {
			require.True(t, strings.Contains(CSS+string(css), use[1]+":"), "%s uses %s, which is not defined", path, use[1])
		}
	}
}
