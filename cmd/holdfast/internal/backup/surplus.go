package backup

import (
	"hash/maphash"
	"iter"
	"slices"

	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
)

// surplusKeys is about how many keys one pass of surplus remembers, at 8 bytes each (BAK-2).
const surplusKeys = 4 << 20

// surplus returns, as deletions, the keys of a cluster that a backup does not have.
//
// The two sides are ordered by different partitions, so they cannot be merged. Instead, each pass
// reads both, and handles the keys whose hashes belong to it. The chance that a key is missed
// because its hash equals another one is below 1 in 10^10.
func surplus(saved iter.Seq2[backup.Entry, error], current iter.Seq2[client.Pair, error], passes int) iter.Seq2[backup.Entry, error] {
	return func(yield func(backup.Entry, error) bool) {
		seed := maphash.MakeSeed()
		var hashes []uint64
		for pass := range uint64(passes) {
			hashes = hashes[:0]
			for e, err := range saved {
				if err != nil {
					yield(backup.Entry{}, err)
					return
				}
				if hash := maphash.Bytes(seed, e.Key); hash%uint64(passes) == pass && !e.InKeyspace() {
					hashes = append(hashes, hash)
				}
			}
			slices.Sort(hashes)
			for p, err := range current {
				if err != nil {
					yield(backup.Entry{}, err)
					return
				}
				hash := maphash.Bytes(seed, p.Key)
				if hash%uint64(passes) != pass {
					continue
				}
				if _, known := slices.BinarySearch(hashes, hash); !known && !yield(backup.Entry{Key: p.Key}, nil) {
					return
				}
			}
		}
	}
}
