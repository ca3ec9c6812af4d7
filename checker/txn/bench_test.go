package txn_test

import (
	"math/rand/v2"
	"testing"

	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/txn"
)

// BenchmarkMillionTransactions checks transactions of up to four operations on 10 000 keys by 32
// clients: with all versions, without any, with unknown outcomes, with deletes too, and as lists.
// Each store is checked at the level that it provides.
func BenchmarkMillionTransactions(b *testing.B) {
	base := shape{clients: 32, txns: 1_000_000, keys: 10_000, ops: 4}
	unversioned, unknown, lists := base, base, base
	unversioned.unversioned = true
	unknown.unknown = 0.01
	deletes := unknown
	deletes.deletes = true
	lists.lists, lists.keys = true, 100_000
	for _, store := range stores[1:] {
		for _, c := range []struct {
			name string
			shape
		}{{"versions", base}, {"values", unversioned}, {"unknown", unknown}, {"erases", deletes}, {"lists", lists}} {
			b.Run(string(store.provides)+"/"+c.name, func(b *testing.B) {
				c.isolation = store.isolation
				h := simulate(rand.New(rand.NewPCG(1, 1)), c.shape)
				b.ReportAllocs()
				checkertest.BenchmarkCPU(b, func() {
					if res := txn.Check(h, txn.Options{Consistency: store.provides}); len(res.Findings)+len(res.Undecided) > 0 {
						b.Fatal(res)
					}
				})
			})
		}
	}
}
