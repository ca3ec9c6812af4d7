package kvop_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// words returns all byte strings of up to n bytes over an alphabet with neighbors and extremes.
func words(n int) [][]byte {
	all := [][]byte{{}}
	for i := 0; len(all[i]) < n; i++ {
		for _, b := range []byte{0, 'a', 'b', 0xff} {
			all = append(all, append(bytes.Clone(all[i]), b))
		}
	}
	return all
}

func TestPrefixRangeContainsExactlyTheKeysWithThePrefix(t *testing.T) {
	for _, prefix := range words(3) {
		r := kvop.PrefixRange(prefix)
		for _, key := range words(4) {
			require.Equal(t, bytes.HasPrefix(key, prefix), r.Contains(key), "prefix %q, key %q", prefix, key)
		}
	}
}

func TestCommonPrefixIsTheLongestPrefixThatCoversTheRange(t *testing.T) {
	for _, from := range words(3) {
		for _, to := range words(3) {
			r := kvop.Range{From: from, To: to}
			want := len(from)
			for !r.Within(kvop.PrefixRange(from[:want])) {
				want--
			}
			require.Equal(t, from[:want], r.CommonPrefix(), "from %q to %q", from, to)
		}
	}
}

func TestAfterAndThroughDivideARange(t *testing.T) {
	bounds, keys := words(2), words(3)[1:]
	for _, from := range bounds {
		for _, to := range bounds {
			r := kvop.Range{From: from, To: to}
			for _, at := range bounds[1:] {
				for _, reverse := range []bool{false, true} {
					after, through := r.After(at, reverse), r.Through(at, reverse)
					for _, key := range keys {
						follows := !bytes.Equal(key, at) && bytes.Compare(key, at) < 0 == reverse
						if after.Contains(key) != (r.Contains(key) && follows) || through.Contains(key) != (r.Contains(key) && !follows) {
							t.Fatalf("%v divided at %q (reverse: %t) misplaces %q", r, at, reverse, key)
						}
					}
				}
			}
		}
	}
}
