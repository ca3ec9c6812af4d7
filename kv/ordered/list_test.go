package ordered

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRangeListAgreesWithASlice(t *testing.T) {
	type item struct {
		span
		number int
	}
	r := rand.New(rand.NewPCG(1, 1))
	draw := func() span {
		from := r.Int32N(60)
		if r.IntN(40) == 0 {
			return span{from: string(from)}
		}
		return span{string(from), string(from + 1 + r.Int32N(4))}
	}
	var list RangeList[item]
	var model []item
	for number := range 3000 {
		added := item{draw(), number}
		list.Add(added.from, added.to, added)
		model = append(model, added)

		q := draw()
		overlaps := func(e item) bool { return below(e.from, q.to) && below(q.from, e.to) }
		var want []item
		for _, e := range model {
			if overlaps(e) {
				want = append(want, e)
			}
		}
		require.Equal(t, want, list.Overlapping(q.from, q.to))

		doomed := func(e item) bool { return (e.number+number)%3 != 0 }
		list.DeleteFunc(q.from, q.to, doomed)
		model = slices.DeleteFunc(model, func(e item) bool { return e.span == q && doomed(e) })
		require.True(t, slices.Equal(model, list.All()))
	}
}
