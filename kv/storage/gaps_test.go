package storage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// queue is an engine whose keys are numbered jobs.
type queue struct {
	*Pebble
	t *testing.T
}

func newQueue(t *testing.T) queue {
	p, err := OpenPebble("data", Files(vfs.NewMem()), PebbleOptions{MemTableBytes: 4 << 20})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return queue{p, t}
}

func job(n int) []byte { return fmt.Appendf(nil, "job/%06d", n) }

func putJob(b env.Batch, n int)    { b.Set(job(n), nil) }
func deleteJob(b env.Batch, n int) { b.Delete(job(n)) }

// each writes the jobs in [from, to), and hands them over to Pebble.
func (q queue) each(from, to int, write func(env.Batch, int)) {
	b := q.NewBatch()
	for n := from; n < to; n++ {
		write(b, n)
	}
	require.NoError(q.t, q.Apply(b))
	require.NoError(q.t, q.drain())
}

func firstKeys(t *testing.T, scan func(lo, hi []byte, fn func(key, value []byte) bool) error, lo, hi []byte, limit int) (keys []string) {
	require.NoError(t, scan(lo, hi, func(key, _ []byte) bool {
		keys = append(keys, string(key))
		return len(keys) < limit
	}))
	return keys
}

// read returns the first jobs in a new snapshot, and the steps that this took.
func (q queue) read(back bool, limit int) (keys []string, steps int) {
	s, err := q.Snapshot()
	require.NoError(q.t, err)
	defer func() { require.NoError(q.t, s.Close()) }()
	scan, before := s.Scan, q.gaps.steps.Load()
	if back {
		scan = s.ScanBack
	}
	keys = firstKeys(q.t, scan, []byte("job/"), []byte("job0"), limit)
	return keys, int(q.gaps.steps.Load() - before)
}

// STO-5: only the first scans pay for dead entries, wherever they are and however they died.
func TestScansSkipDeadEntries(t *testing.T) {
	const dead = 2000
	deleteAll := func(q queue) {
		q.each(0, dead, deleteJob)
		q.each(dead+1, 2*dead, deleteJob)
		q.each(2*dead+1, 3*dead, deleteJob)
	}
	for name, kill := range map[string]func(queue){
		"deleted": deleteAll,
		"deleted in tables": func(q queue) {
			require.NoError(t, q.Flush())
			deleteAll(q)
			require.NoError(t, q.Flush())
		},
		"deleted as ranges": func(q queue) {
			q.each(0, 3, func(b env.Batch, n int) { b.DeleteRange(job(n*dead+min(n, 1)), job((n+1)*dead)) })
		},
		"overwritten": func(q queue) {
			deleteAll(q)
			for range dead {
				q.each(1, 3, func(b env.Batch, n int) { putJob(b, n*dead) })
			}
		},
	} {
		for _, back := range []bool{false, true} {
			q := newQueue(t)
			q.each(0, 3*dead, putJob)
			// Without an open snapshot, a compaction could drop the dead entries before the first scan.
			pin := q.db.NewSnapshot()
			t.Cleanup(func() { require.NoError(t, pin.Close()) })
			kill(q)
			want := []string{string(job(dead)), string(job(2 * dead))}
			if back {
				slices.Reverse(want)
			}
			keys, steps := q.read(back, 10)
			require.Equal(t, want, keys, name)
			// A compaction in the background may come first, and hide the entries from new snapshots.
			if q.db.Metrics().Compact.Count == 0 {
				require.Greater(t, steps, 2*dead, "%s: the entries are still there", name)
			}
			if back { // Pebble looks ahead over deleted ranges, which moves their cost to the key before
				q.read(back, 10)
			}
			keys, steps = q.read(back, 10)
			require.Equal(t, want, keys, name)
			require.Less(t, steps, 2*gapSteps, "%s, backward: %t", name, back)

			before := q.gaps.steps.Load()
			require.Len(t, firstKeys(t, q.Scan, job(0), job(3*dead), 10), 2)
			require.Less(t, q.gaps.steps.Load()-before, uint64(2*gapSteps), name)
		}
	}
}

// STO-5: a snapshot that is older than a gap finds the gap for itself.
func TestASnapshotKeepsItsOwnGaps(t *testing.T) {
	q := newQueue(t)
	q.each(0, 1000, putJob)
	q.each(0, 999, deleteJob)
	s, err := q.Snapshot()
	require.NoError(t, err)
	q.each(500, 501, putJob)
	for _, most := range []uint64{10_000, gapSteps} {
		before := q.gaps.steps.Load()
		require.Equal(t, []string{string(job(999))}, firstKeys(t, s.Scan, job(0), job(1000), 1))
		require.Less(t, q.gaps.steps.Load()-before, most)
	}
	require.NoError(t, s.Close())
	keys, _ := q.read(false, 1)
	require.Equal(t, []string{string(job(500))}, keys, "the newest state has a key in that gap")
}

// STO-5: the cost of taking a job does not grow with the jobs that have passed through a queue.
func TestTheHeadOfAQueueStaysCheap(t *testing.T) {
	const jobs = 1000
	for name, number := range map[string]func(i int) int{
		"in order":   func(i int) int { return i },
		"descending": func(i int) int { return jobs - i },
		"scattered":  func(i int) int { return i * 7919 % jobs },
	} {
		for _, burst := range []int{1, 250} {
			for _, back := range []bool{false, true} {
				q, total := newQueue(t), 0
				for i := 0; i < jobs; i += burst {
					q.each(i, i+burst, func(b env.Batch, i int) { putJob(b, number(i)) })
					for range burst {
						keys, steps := q.read(back, 2)
						q.each(0, 1, func(b env.Batch, _ int) { b.Delete([]byte(keys[0])) })
						total += steps
					}
				}
				require.Less(t, total/jobs, 3*gapSteps, "%s, in bursts of %d, backward: %t", name, burst, back)
			}
		}
	}
}

// A range that fills up again does not keep a gap between any two keys.
func TestGapsAreBounded(t *testing.T) {
	q := newQueue(t)
	q.each(0, 1000, deleteJob)
	q.read(false, 1)
	q.each(0, 5000, func(b env.Batch, n int) { putJob(b, 2*n) })
	require.Less(t, len(q.gaps.gaps.list), 20)

	var s gapSet
	for n := range 2 * maxGapBytes / gapOverhead {
		s.add(gap{lo: job(2 * n), hi: job(2*n + 1)})
		require.LessOrEqual(t, s.bytes, maxGapBytes)
	}
}

// STO-5: gaps never hide a key. Method: runs of puts and deletes, and scans of the engine and of
// old snapshots, against a map. Some keys are successors of others.
func TestGapsHideNothing(t *testing.T) {
	const keys = 600
	key := func(n int) []byte { return append(job(n/3), make([]byte, n%3)...) }
	q, random, state := newQueue(t), rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	var snapshots [3]env.Snapshot
	var states [3][]string
	withGaps := 0
	for range 1500 {
		from, n, put := random.IntN(keys), 1<<random.IntN(8), random.IntN(3) == 0
		q.each(from, from+n, func(b env.Batch, n int) {
			if put && random.IntN(4) == 0 {
				b.Set(key(n), nil)
				state[string(key(n))] = true
			} else if !put {
				b.Delete(key(n))
				delete(state, string(key(n)))
			}
		})
		if random.IntN(100) == 0 {
			require.NoError(t, q.Flush())
		}
		i, now := random.IntN(len(snapshots)), slices.Sorted(maps.Keys(state))
		if old := snapshots[i]; old == nil || random.IntN(4) == 0 {
			s, err := q.Snapshot()
			require.NoError(t, err)
			snapshots[i], states[i] = s, now
			if old != nil {
				require.NoError(t, old.Close())
			}
		}
		lo, hi, limit := key(random.IntN(keys/2)), key(keys/3+random.IntN(keys)), 1+random.IntN(60)
		expect := func(all []string, back bool) []string {
			all = slices.DeleteFunc(slices.Clone(all), func(k string) bool { return k < string(lo) || k >= string(hi) })
			if back {
				slices.Reverse(all)
			}
			return append([]string(nil), all[:min(limit, len(all))]...)
		}
		require.Equal(t, expect(states[i], true), firstKeys(t, snapshots[i].ScanBack, lo, hi, limit))
		require.Equal(t, expect(states[i], false), firstKeys(t, snapshots[i].Scan, lo, hi, limit))
		require.Equal(t, expect(now, false), firstKeys(t, q.Scan, lo, hi, limit))
		withGaps += min(1, len(q.gaps.gaps.list))
	}
	require.Greater(t, withGaps, 1000)
	for _, s := range snapshots {
		require.NoError(t, s.Close())
	}
}

// STO-5: a key that is put while its range is probed is found. Method: a writer puts a key among
// tombstones and looks for it, while other scans keep probing the range.
func TestAPutDuringAProbeIsFound(t *testing.T) {
	q := newQueue(t)
	var readers sync.WaitGroup
	var done atomic.Bool
	defer func() { done.Store(true); readers.Wait() }()
	readers.Go(func() {
		for !done.Load() && q.Scan(job(0), job(1000), func(_, _ []byte) bool { return true }) == nil {
		}
	})
	for n := range 40 {
		q.each(0, 200, putJob)
		q.each(0, 200, deleteJob)
		q.each(n, n+1, putJob)
		keys, _ := q.read(n%2 == 0, 2)
		require.Equal(t, []string{string(job(n))}, keys)
		q.each(n, n+1, deleteJob)
	}
}
