package zone_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/zone"
)

// large are the histories of some keys of a correct store, whose clients issue all kinds of
// operations equally often and without pause. Writes and reads report versions, and deletes only
// their log index.
func large(keys, perKey, clients int, lossy float64) []*history.History {
	rng := rand.New(rand.NewPCG(uint64(keys), uint64(perKey)))
	list := make([]*history.History, keys)
	for k := range list {
		list[k] = simulate(rng, shape{operations: perKey, clients: clients, lossy: lossy, places: true})
	}
	return list
}

func benchmark(b *testing.B, keys ...*history.History) {
	n := 0
	runtime.GC()
	b.ReportAllocs()
	begin := cpuTime(b)
	for b.Loop() {
		for _, h := range keys {
			n += len(h.Operations)
			if res := zone.Check(pointers(h), history.Never, zone.Unlimited()); res.Answer != zone.Accept {
				b.Fatal(res)
			}
		}
	}
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "ops/s")
	b.ReportMetric((cpuTime(b)-begin).Seconds()/float64(b.N), "cpu-s/op")
}

// cpuTime returns the CPU time that the process has used, which is more meaningful than elapsed
// time on a shared machine.
func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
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
			shape
		}{
			{"places", shape{places: true}},
			{"versions", shape{deleteVersions: true}},
			{"no-versions-of-erasures", shape{}},
			{"no-versions", shape{hide: 1, unversioned: true}},
		} {
			of := reporting.shape
			of.operations, of.clients, of.lossy = 100_000, 64, lossy
			b.Run(fmt.Sprintf("unknown=%v/%s", lossy, reporting.name), func(b *testing.B) {
				benchmark(b, simulate(rand.New(rand.NewPCG(1, 100_000)), of))
			})
		}
	}
}

func BenchmarkZoneTenMillionOperations(b *testing.B) {
	if testing.Short() {
		b.Skip("takes some gigabytes")
	}
	benchmark(b, large(10_000, 1000, 8, 0.01)...)
}
