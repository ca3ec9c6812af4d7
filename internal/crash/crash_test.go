package crash

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// outcomes returns the different results of many draws.
func outcomes(draw func(Random) any) []string {
	seen := map[string]bool{}
	for seed := range uint64(300) {
		seen[fmt.Sprint(draw(rand.New(rand.NewPCG(seed, 0))))] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

// SURVIVAL-4.
func TestChangesOfOneNameStayInOrder(t *testing.T) {
	changes := [][]string{{"temp"}, {"other"}, {"temp", "final"}}
	for style, want := range map[Style][]string{
		{}:                            {"[false false false]"},
		{Keep: 1}:                     {"[true true true]"},
		{Prefix: true, Partial: true}: {"[true false false]", "[true true false]"},
		{Keep: 0.5, Partial: true}:    {"[false true false]", "[true false false]", "[true false true]", "[true true false]"},
	} {
		require.Equal(t, want, outcomes(func(r Random) any { return Names(style, r, changes) }), style)
	}
	require.Equal(t, []bool{true, false, true}, Synced(changes, func(i int) bool { return i == 2 }))
	require.Equal(t, []bool{true, false, false}, Synced(changes, func(i int) bool { return i == 0 }))
}

// SURVIVAL-1, SURVIVAL-2, SURVIVAL-3.
func TestWhatRemainsOfAFile(t *testing.T) {
	appended := File{Synced: 100, Size: 800, Writes: []Range{{100, 800}}}
	rewritten := File{Synced: 100, Cut: 100, Size: 50, Writes: []Range{{0, 50}}}
	overwritten := File{Synced: 100, Size: 100, Writes: []Range{{0, 10}, {5, 20}}}
	for _, c := range []struct {
		file  File
		style Style
		want  []string
	}{
		{appended, Style{}, []string{"100 []"}},
		{appended, Style{Growth: 1}, []string{"800 []"}},
		{appended, Style{Prefix: true, Partial: true}, []string{"512 [{0 {100 512}}]"}},
		{appended, Style{Keep: 0.5, Partial: true, Growth: 1}, []string{"800 [{0 {100 512}}]", "800 [{0 {512 800}}]"}},
		{appended, Style{Keep: 0.5, Sector: 4096}, []string{"100 []", "800 [{0 {100 800}}]"}},
		{rewritten, Style{Growth: 1}, []string{"100 []"}},
		{rewritten, Style{Truncation: 1, Growth: 0.5}, []string{"cut 0 []", "cut 50 []"}},
		{rewritten, Style{Keep: 0.5}, []string{"100 []", "cut 50 [{0 {0 50}}]"}},
		{overwritten, Style{Keep: 0.5}, []string{"100 []", "100 [{0 {0 10}} {1 {5 20}}]", "100 [{0 {0 10}}]"}},
	} {
		require.Equal(t, c.want, outcomes(func(r Random) any {
			remains := c.style.File(r, c.file)
			return fmt.Sprint(map[bool]string{true: "cut "}[remains.Truncated], remains.Size, remains.Pieces)
		}), "%+v", c)
	}
}
