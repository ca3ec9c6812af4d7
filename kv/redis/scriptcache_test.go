package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/lua"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// REDIS-8: a client that puts its data into the text of its scripts does not grow the node, and
// does not evict a script that is in use.
func TestScriptCacheEvictsTheLeastRecentlyUsed(t *testing.T) {
	testsize.Require(t, testsize.Full)
	race.SkipSequential(t)
	var cache scriptCache
	user, padding := secure.Identity{Name: "app"}, strings.Repeat("x", lua.MaxSource/2)
	var scripts []*lua.Script
	for total := 0; total < maxCachedScripts+lua.MaxSource; {
		script, err := lua.Compile(fmt.Appendf(nil, "return '%s%d'", padding, total))
		require.NoError(t, err)
		scripts, total = append(scripts, script), total+script.Size()
		cache.add(user, script)
		require.NotNil(t, cache.get(user, scripts[0].SHA()))
		require.LessOrEqual(t, cache.bytes, maxCachedScripts)
	}
	require.Nil(t, cache.get(user, scripts[1].SHA()))
	cache.flush(user)
	require.Zero(t, cache.bytes)
	require.Empty(t, cache.byUser)
}
