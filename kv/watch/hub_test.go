package watch

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// fakeLog is a Log and a Host with a Hub. A test decides which entries are in memory, and when jobs
// run.
type fakeLog struct {
	t   *testing.T
	hub *Hub
	// entries[i] has index i+1. All are applied.
	entries []raft.Entry
	// Entries up to compacted are gone, and entries up to evicted are only on disk.
	compacted, evicted uint64
	flushed            uint64
	// journal has the effects of the entries from journalSince on, or of none if that is 0.
	journal      []machine.Effect
	journalSince uint64
	readErr      error
	diskReads    int

	follower bool
	now      env.Instant
	jobs     []env.Job
}

// newFakeLog returns a log with one entry, which changes nothing.
func newFakeLog(t *testing.T) *fakeLog {
	l := &fakeLog{t: t, entries: []raft.Entry{{Index: 1, Kind: raft.EntryNoOp}}}
	l.hub = NewHub(l, l, DefaultLimits())
	return l
}

func (l *fakeLog) FirstIndex() uint64                 { return l.compacted + 1 }
func (l *fakeLog) Flushed() uint64                    { return l.flushed }
func (l *fakeLog) Applied() uint64                    { return uint64(len(l.entries)) }
func (l *fakeLog) VersionBases() machine.VersionBases { return machine.VersionBases{} }
func (l *fakeLog) IsLeader() bool                     { return !l.follower }
func (l *fakeLog) Now() env.Instant                   { return l.now }
func (l *fakeLog) Submit(job env.Job)                 { l.jobs = append(l.jobs, job) }

func (l *fakeLog) Cached(lo, hi uint64, maxBytes int) ([]raft.Entry, bool) {
	if lo <= max(l.evicted, l.compacted) || hi > l.Applied() {
		return nil, false
	}
	return l.slice(lo, hi, maxBytes), true
}

func (l *fakeLog) Read(lo, hi uint64, maxBytes int) ([]raft.Entry, error) {
	l.diskReads++
	if lo <= l.compacted {
		return nil, errors.New("compacted")
	}
	return l.slice(lo, hi, maxBytes), l.readErr
}

func (l *fakeLog) Effects(lo, hi uint64, _ int) ([]machine.Effect, uint64, error) {
	if l.journalSince == 0 || lo < l.journalSince {
		return nil, 0, machine.ErrEffectsUnknown
	}
	effects := (&history{effects: l.journal}).between(lo, hi)
	if len(effects) > 1 {
		return effects[:1], effects[0].Index, nil
	}
	return effects, hi, nil
}

func (l *fakeLog) slice(lo, hi uint64, maxBytes int) []raft.Entry {
	end, size := lo, l.entries[lo-1].Size()
	for ; end < hi && size+l.entries[end].Size() <= maxBytes; end++ {
		size += l.entries[end].Size()
	}
	return l.entries[lo-1 : end]
}

// apply appends a put. effect is what it really changed, or nil if it did what it says.
func (l *fakeLog) apply(key, value string, effect *[]machine.Change) {
	index := l.Applied() + 1
	l.entries = append(l.entries, raft.Entry{Index: index, Kind: raft.EntryNormal, Data: machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdApply, Time: 1, Ops: []kvop.Op{{Kind: kvop.Put, Key: []byte(key), Value: []byte(value)}},
	})})
	if effect != nil {
		l.journal = append(l.journal, machine.Effect{Index: index, Changes: *effect})
	}
	l.hub.Record(&machine.Result{Index: index, Changes: effect})
}

func (l *fakeLog) put(key, value string) { l.apply(key, value, nil) }

func (l *fakeLog) turn() { l.hub.Turn(l.now) }

// runJob completes the oldest job, and reports whether there was one.
func (l *fakeLog) runJob() bool {
	if len(l.jobs) == 0 {
		return false
	}
	job := l.jobs[0]
	l.jobs = l.jobs[1:]
	job.Run()
	job.Done()
	l.turn()
	return true
}

// recorder is a Watcher that records its results.
type recorder struct {
	t           *testing.T
	ended, gone bool
	reason      Reason
	index       uint64
	values      []string
}

func (r *recorder) called(ends bool) {
	require.False(r.t, r.ended, "HUB-4: a call after the watch has ended")
	r.ended = ends
}

func (r *recorder) Changed(index uint64, changes []machine.Change, more bool) {
	r.called(!more)
	for _, c := range changes {
		require.LessOrEqual(r.t, c.Index, index)
		r.values = append(r.values, string(c.Value))
	}
	r.index = index
}

func (r *recorder) HistoryGone() {
	r.called(true)
	r.gone = true
}

func (r *recorder) WatchDropped(why Reason) {
	r.called(true)
	r.reason = why
}

// add starts a watch and gives the hub a turn.
func (l *fakeLog) add(w Watch) *recorder {
	r := &recorder{t: l.t}
	w.Watcher = r
	l.hub.Add(&w)
	l.turn()
	return r
}

// watch starts a watch of a key that neither expires nor runs out of credit.
func (l *fakeLog) watch(key string, after uint64) *recorder {
	return l.add(Watch{Keys: [][]byte{[]byte(key)}, After: after, Until: env.Never - 1, Credit: 1 << 40})
}

// Goal: HUB-1, every watch gets exactly the changes of its key after its position, in order.
// Method: random puts, failed writes, evictions, new watches at old positions, turns and jobs.
func TestWatchesGetEachChangeOnceUnderAnySchedule(t *testing.T) {
	diskReads := 0
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 1))
		l := newFakeLog(t)
		changed := map[uint64]string{} // the key that each entry changed
		type started struct {
			*recorder
			key   string
			after uint64
		}
		var all []started
		for range 200 {
			key := fmt.Sprint("k", rng.IntN(3))
			switch index := l.Applied() + 1; rng.IntN(8) {
			case 0, 1:
				l.put(key, fmt.Sprint(index))
				changed[index] = key
			case 2:
				l.apply(key, "failed", new([]machine.Change))
			case 3:
				l.evicted = max(l.evicted, rng.Uint64N(index))
			case 4:
				after := 1 + rng.Uint64N(l.Applied())
				all = append(all, started{l.watch(key, after), key, after})
			case 5:
				l.runJob()
			default:
				l.now = l.now.Add(20 * time.Millisecond)
				l.turn()
			}
			require.LessOrEqual(t, len(l.jobs), 1, "HUB-2")
		}
		for l.runJob() || l.hub.Deadline() < env.Never-1 {
			l.now = l.now.Add(50 * time.Millisecond)
			l.turn()
		}
		for _, w := range all {
			var want []string
			for index := w.after + 1; index <= l.Applied(); index++ {
				if changed[index] == w.key {
					want = append(want, fmt.Sprint(index))
				}
			}
			require.Equal(t, want, w.values, "seed %d: %s after %d", seed, w.key, w.after)
			require.False(t, w.ended)
		}
		diskReads += l.diskReads
	}
	require.Positive(t, diskReads)
}

// Goal: a prefix selects keys.
func TestWatchOfAPrefix(t *testing.T) {
	l := newFakeLog(t)
	l.put("a/1", "old")
	w := l.add(Watch{Prefix: []byte("a/"), After: l.Applied(), Until: env.Never - 1, Credit: 100})
	l.put("b/1", "other")
	l.put("a/2", "new")
	l.turn()
	require.Equal(t, recorder{t: t, index: 4, values: []string{"new"}}, *w)
}

// Goal: HUB-1, a watch learns that changes are unknown instead of skipping them. Method: each way
// of losing them, before the watch is added and while it waits for a job.
func TestWatchesLearnThatTheHistoryIsGone(t *testing.T) {
	for name, lose := range map[string]func(l *fakeLog){
		"compacted":   func(l *fakeLog) { l.compacted = 2 },
		"forgotten":   func(l *fakeLog) { l.hub.ForgetThrough(2) },
		"unreadable":  func(l *fakeLog) { l.readErr = errors.New("bad sector") },
		"undecodable": func(l *fakeLog) { l.entries[1].Data = []byte{0xff} },
	} {
		for _, waiting := range []bool{false, true} {
			l := newFakeLog(t)
			l.put("k", "1")
			l.put("k", "2")
			l.evicted = 3
			l.watch("other", 2) // occupies the job
			if !waiting {
				lose(l)
			}
			w := l.watch("k", 1)
			lose(l)
			for l.runJob() {
			}
			require.Equal(t, recorder{t: t, ended: true, gone: true}, *w, "%s, waiting: %v", name, waiting)
		}
	}
}

// Goal: HUB-6, a failure of the log that the replica does not know of yet resets no watch.
func TestAStoppedLogDropsWatches(t *testing.T) {
	l := newFakeLog(t)
	l.put("k", "1")
	l.evicted, l.readErr = 2, ErrLogStopped
	w := l.watch("k", 1)
	require.True(t, l.runJob())
	require.Equal(t, recorder{t: t, ended: true, reason: Stopped}, *w)
}

// Goal: HUB-2, a watch that needs many disk reads delays neither a live watch nor a watch that can
// catch up from memory.
func TestLaggingWatchesDelayNoOthers(t *testing.T) {
	l := newFakeLog(t)
	for range 9 {
		l.put("large", string(make([]byte, DefaultLimits().ReadBytes/2)))
	}
	l.evicted = l.Applied()
	l.put("k", "1")
	far := l.watch("k", 1)
	near, live := l.watch("k", l.Applied()-1), l.watch("k", l.Applied())
	l.put("k", "2")
	l.turn()
	require.Equal(t, []string{"2"}, live.values)
	require.True(t, l.runJob())
	require.True(t, l.runJob())
	require.Equal(t, []string{"1", "2"}, near.values)
	require.Empty(t, far.values)
	for l.runJob() {
	}
	require.Equal(t, []string{"1", "2"}, far.values)
}

// Goal: HUB-3, the result that uses up the credit is complete, and is the last.
func TestCreditEndsAWatchAfterACompleteResult(t *testing.T) {
	l := newFakeLog(t)
	w := l.add(Watch{Keys: [][]byte{[]byte("k")}, After: 1, Until: env.Never - 1, Credit: 3})
	l.put("k", "1")
	l.turn()
	require.False(t, w.ended)
	l.put("k", "2")
	l.put("k", "3")
	l.turn()
	l.put("k", "4")
	l.turn()
	require.Equal(t, recorder{t: t, ended: true, index: 4, values: []string{"1", "2", "3"}}, *w)
}

// Goal: HUB-4, a watch expires at its deadline with the position that it has reached, and a lagging
// watch advances before it expires.
func TestExpiredWatchesReportTheirProgress(t *testing.T) {
	l := newFakeLog(t)
	until := env.Instant(time.Second)
	live := l.add(Watch{Keys: [][]byte{[]byte("k")}, After: 1, Until: until})
	l.put("other", "v")
	l.turn()
	require.Equal(t, until, l.hub.Deadline())
	l.now = until
	l.turn()
	require.Equal(t, recorder{t: t, ended: true, index: 2}, *live)
	require.Equal(t, env.Never, l.hub.Deadline())

	l.evicted = 2
	lagging := l.add(Watch{Keys: [][]byte{[]byte("k")}, After: 1, Until: until})
	require.False(t, lagging.ended)
	require.True(t, l.runJob())
	require.Equal(t, recorder{t: t, ended: true, index: 2}, *lagging)
}

// Goal: HUB-4, losing the leadership or stopping drops every watch once, wherever it waits, and the
// hub is idle only when its job has ended.
func TestAllWatchesAreDroppedOnce(t *testing.T) {
	for why, end := range map[Reason]func(l *fakeLog){
		NotLeader: func(l *fakeLog) { l.follower = true },
		Stopped:   func(l *fakeLog) { l.hub.Stop() },
	} {
		l := newFakeLog(t)
		l.put("k", "v")
		l.evicted = 2
		live, inJob, queued := l.watch("k", 2), l.watch("k", 1), l.watch("k", 1)
		end(l)
		l.turn()
		require.False(t, l.hub.Idle())
		require.True(t, l.runJob())
		require.True(t, l.hub.Idle())
		for _, w := range []*recorder{live, inJob, queued, l.watch("k", 2)} {
			require.Equal(t, recorder{t: t, ended: true, reason: why}, *w)
		}
		require.Equal(t, env.Never, l.hub.Deadline())
	}
}

// Goal: HUB-6, a restarted replica serves a watch from its log and its journal, and a watch that is
// too old for them does not take others with it.
func TestWatchesResumeAfterARestart(t *testing.T) {
	l := newFakeLog(t)
	l.put("k", "lost")
	l.journalSince = l.Applied() + 1
	l.put("k", "1")
	l.apply("k", "rejected", &[]machine.Change{})
	l.apply("k", "increment", &[]machine.Change{{Index: l.Applied() + 1, Key: []byte("k"), Value: []byte("2")}})
	l.put("k", "3")
	l.hub = NewHub(l, l, DefaultLimits())
	l.watch("other", 4) // occupies the job, so that the next two share one
	tooOld, w := l.watch("k", 1), l.watch("k", 2)
	for l.runJob() {
	}
	l.put("k", "4")
	l.turn()
	require.True(t, tooOld.gone)
	require.Equal(t, recorder{t: t, index: l.Applied(), values: []string{"1", "2", "3", "4"}}, *w)
}

// Goal: a live watch gets the changes of an entry that are too large for the history.
func TestLargeEffectsComeFromTheJournal(t *testing.T) {
	l := newFakeLog(t)
	l.journalSince = 1
	w := l.watch("k", 1)
	l.apply("k", "", &[]machine.Change{{Index: 2, Key: []byte("k"), Value: make([]byte, 2*DefaultLimits().HistoryBytes)}})
	l.turn()
	require.True(t, l.runJob())
	require.False(t, w.ended)
	require.Len(t, w.values, 1)
}

// Goal: HUB-6, a watch without changes gets a new position before the log is compacted past it, and
// before it has to move to another leader.
func TestIdleWatchesAreAdvanced(t *testing.T) {
	l := newFakeLog(t)
	w := l.watch("k", 1)
	l.put("other", "1")
	l.turn()
	require.Zero(t, w.index)
	l.flushed = 2
	l.turn()
	require.Equal(t, recorder{t: t, index: 2}, *w)
	l.put("other", "2")
	l.turn()
	l.follower = true
	l.turn()
	require.Equal(t, recorder{t: t, index: 3, ended: true, reason: NotLeader}, *w)
}
