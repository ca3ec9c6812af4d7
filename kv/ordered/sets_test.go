package ordered

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func balanced(n *node) bool {
	if n == nil {
		return true
	}
	l, r := n.child[left], n.child[right]
	return n.levels == 1+max(l.height(), r.height()) && n.levels <= 2+min(l.height(), r.height()) && balanced(l) && balanced(r)
}

func TestSetsAgreeWithListsAndStayBalanced(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	draw := func() span {
		from := r.Int32N(300)
		if r.IntN(100) == 0 {
			return span{from: string(from)}
		}
		return span{string(from), string(from + 1 + r.Int32N(8))}
	}
	var keys Keys
	var ranges Ranges
	var keyList []string
	var rangeList []span
	for range 20_000 {
		s := draw()
		present := r.IntN(80) >= len(rangeList)
		if !present && r.IntN(8) > 0 {
			s = rangeList[r.IntN(len(rangeList))]
		}
		keys.Set(s.from, present)
		ranges.Set(s.from, s.to, present)
		keyList = slices.DeleteFunc(keyList, func(key string) bool { return key == s.from })
		rangeList = slices.DeleteFunc(rangeList, func(other span) bool { return other == s })
		if present {
			keyList = append(keyList, s.from)
			rangeList = append(rangeList, s)
		}
		require.True(t, balanced(keys.root) && balanced(ranges.root))

		q := draw()
		slices.Sort(keyList)
		at := slices.IndexFunc(keyList, func(key string) bool { return key >= q.from && below(key, q.to) })
		first, found := keys.First(q.from, q.to)
		require.Equal(t, at >= 0, found)
		require.True(t, !found || first == keyList[at])
		overlaps := slices.ContainsFunc(rangeList, func(s span) bool { return below(s.from, q.to) && below(q.from, s.to) })
		require.Equal(t, overlaps, ranges.Overlaps(q.from, q.to))
		contains := slices.ContainsFunc(rangeList, func(s span) bool { return s.from <= q.from && below(q.from, s.to) })
		require.Equal(t, contains, ranges.Contains([]byte(q.from)))
	}
}
