package interp

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

// Goal: a table is a map, on both sides of the bounds of its slice (INTERP-3).
func TestATableIsAMap(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var got table
		want := map[key]Value{}
		first, other := rapid.SampledFrom([]Value{-1, 0, 1, 7, maxDense - 1, maxDense}), rapid.SampledFrom([]Value{0, 0, 0, 1})
		for range 50 {
			at := key{first.Draw(t, "a"), other.Draw(t, "b"), other.Draw(t, "c")}
			value, present := got.get(at)
			wanted, stored := want[at]
			require.Equal(t, cell{wanted, stored}, cell{value, present})
			switch op := rapid.IntRange(0, 9).Draw(t, "op"); {
			case op < 6:
				want[at] = Value(op)
				require.Equal(t, !stored, got.put(at, want[at]))
			case op < 9:
				delete(want, at)
				require.Equal(t, stored, got.remove(at))
			default:
				clear(want)
				got.clear()
			}
		}
		require.Equal(t, want, maps.Collect(got.all()))
	})
}
