package zone_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/zone"
)

// large are the histories of some keys of a correct store, whose clients issue all kinds of
// operations equally often and without pause. Writes and reads report versions, and deletes only
// their log index.
func large(keys, perKey, clients int, lossy float64) []*history.History {
	rng := rand.New(rand.NewPCG(uint64(keys), uint64(perKey)))
	list := make([]*history.History, keys)
	for k := range list {
		list[k] = checkertest.Simulate(rng, checkertest.Shape{Operations: perKey, Clients: clients, Lossy: lossy, Places: true})
	}
	return list
}

func benchmark(b *testing.B, keys ...*history.History) {
	n := 0
	b.ReportAllocs()
	checkertest.BenchmarkCPU(b, func() {
		for _, h := range keys {
			n += len(h.Operations)
			if res := zone.Check(pointers(h), history.Never, zone.Unlimited()); res.Answer != zone.Accept {
				b.Fatal(res)
			}
		}
	})
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "ops/s")
}

func BenchmarkZoneMillionOperationsThousandKeys(b *testing.B) {
	benchmark(b, large(1000, 1000, 8, 0.01)...)
}

// BenchmarkZoneOneKey64Clients checks one key that all clients use, varying the share of unknown
// outcomes and which responses report versions.
func BenchmarkZoneOneKey64Clients(b *testing.B) {
	for _, lossy := range []float64{0, 0.01, 0.05} {
		for _, reporting := range []struct {
			name string
			checkertest.Shape
		}{
			{"places", checkertest.Shape{Places: true}},
			{"versions", checkertest.Shape{DeleteVersions: true}},
			{"no-versions-of-erasures", checkertest.Shape{}},
			{"no-versions", checkertest.Shape{Hide: 1, Unversioned: true}},
		} {
			of := reporting.Shape
			of.Operations, of.Clients, of.Lossy = 100_000, 64, lossy
			b.Run(fmt.Sprintf("unknown=%v/%s", lossy, reporting.name), func(b *testing.B) {
				benchmark(b, checkertest.Simulate(rand.New(rand.NewPCG(1, 100_000)), of))
			})
		}
	}
}

func BenchmarkZoneTenMillionOperations(b *testing.B) {
	benchmark(b, large(10_000, 1000, 8, 0.01)...)
}
