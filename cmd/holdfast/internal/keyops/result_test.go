package keyops

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// A pair is one line, whatever it contains, and is truncated only on a terminal.
func TestPairsAreLines(t *testing.T) {
	for want, p := range map[string]client.Pair{
		"a\tb": {Key: []byte("a"), Value: []byte("b")}, "a\t": {Key: []byte("a")}, `"a\tb"` + "\t" + `"c\nd"`: {Key: []byte("a\tb"), Value: []byte("c\nd")},
		`"\xff"` + "\tü": {Key: []byte("\xff"), Value: []byte("ü")},
	} {
		require.Equal(t, want, Line(p.Key, p.Value, false))
		require.Equal(t, want, Line(p.Key, p.Value, true))
	}
	long := client.Pair{Key: []byte("k"), Value: []byte(strings.Repeat("x", 4096))}
	require.Equal(t, "k\t"+strings.Repeat("x", 4096), Line(long.Key, long.Value, false))
	require.Equal(t, "k\t"+strings.Repeat("x", 200)+"... (4,096 bytes)", Line(long.Key, long.Value, true))
}
