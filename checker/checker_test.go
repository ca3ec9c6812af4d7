package checker_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
)

// recorder stands for a test that may fail.
type recorder struct {
	dir      string
	errors   []string
	cleanups []func()
}

func (r *recorder) Helper()             {}
func (r *recorder) Cleanup(f func())    { r.cleanups = append(r.cleanups, f) }
func (r *recorder) ArtifactDir() string { return r.dir }
func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

// judge returns what a test would say.
func judge(t *testing.T, test func(h *checker.History)) string {
	r := &recorder{dir: t.TempDir()}
	h := checker.New(r)
	test(h)
	for _, f := range r.cleanups {
		f()
	}
	return strings.Join(r.errors, "\n")
}

// places matches the first column of a timeline.
var places = regexp.MustCompile(`  \w+_test\.go:\d+`)

// verdict is a small history, and a part of the message with which it fails; "" for a pass.
type verdict struct {
	test func(h *checker.History)
	want string
}

func requireVerdicts(t *testing.T, verdicts map[string]verdict) {
	for name, c := range verdicts {
		t.Run(name, func(t *testing.T) {
			got := judge(t, c.test)
			if c.want == "" {
				require.Empty(t, got)
				return
			}
			require.Contains(t, got, c.want)
		})
	}
}

var errLost = errors.New("connection lost")

// register is a model of a test's own.
var register = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		if input == nil {
			return output == state || output == checker.Unknown{}, state
		}
		return true, input
	},
}

// verdicts are small histories, with what the test says of them; "" for a pass.
var verdicts = map[string]verdict{
	"a write is read": {func(h *checker.History) {
		h.Put("k", "v").Done(nil)
		h.Get("k").Saw("v", nil)
		h.Get("other").Saw(nil, nil)
		h.Delete("k").Done(nil)
		h.Get("k").Found("", false, nil)
	}, ""},
	"a write is lost": {func(h *checker.History) {
		h.Put("k", "v").Done(nil)
		h.Get("k").Saw(nil, nil)
	}, `key "k": no order of these operations`},
	"a first value": {func(h *checker.History) {
		h.First("k", 1)
		h.CompareAndSet("k", 1, 2).Did(true, nil)
		h.CompareAndSet("k", 1, 3).Did(false, nil)
		h.Get("k").Saw(2, nil)
	}, ""},
	"both swapped": {func(h *checker.History) {
		h.First("k", 1)
		h.CompareAndSet("k", 1, 2).Done(nil)
		h.CompareAndSet("k", 1, 3).Done(nil)
	}, "no order"},
	"a compare-and-set of nil deletes": {func(h *checker.History) {
		h.Put("k", 1).Done(nil)
		h.CompareAndSet("k", 2, nil).Did(false, nil)
		h.CompareAndSet("k", 1, nil).Done(nil)
		h.CompareAndSet("k", nil, nil).Done(nil)
		h.CompareAndSet("k", nil, 2).Done(nil)
		h.CompareAndSet("k", 2, nil).Done(errLost)
		h.Get("k").Saw(2, nil)
		h.Get("k").Saw(nil, nil)
	}, ""},
	"a compare-and-set of nil leaves an empty value": {func(h *checker.History) {
		h.First("k", 1)
		h.CompareAndSet("k", 1, nil).Done(nil)
		h.Get("k").Saw("", nil)
	}, "never written"},
	"a compare-and-set deletes another value": {func(h *checker.History) {
		h.First("k", 1)
		h.Put("k", 2).Done(nil)
		h.CompareAndSet("k", 1, nil).Done(nil)
	}, violatesStrict},
	"the timeline names a conditional delete as the explanation does": {func(h *checker.History) {
		h.CompareAndSet("k", 1, nil).Done(nil)
	}, "  transaction 1  ├"},
	"a compare-and-set of nil misses a value": {func(h *checker.History) {
		h.First("k", 1)
		h.CompareAndSet("k", nil, nil).Done(nil)
	}, violatesStrict},
	"a rejected compare-and-set deletes": {func(h *checker.History) {
		h.First("k", 1)
		h.CompareAndSet("k", 1, nil).Did(false, nil)
		h.CompareAndSet("k", nil, nil).Done(errLost)
		h.Get("k").Saw(nil, nil)
	}, violatesStrict},
	"an error may hide an effect": {func(h *checker.History) {
		h.Put("k", "v").Done(errLost)
		h.Get("k").Saw(nil, nil)
		h.Get("k").Saw("v", nil)
	}, ""},
	"but not if it excludes one": {func(h *checker.History) {
		h.Put("k", "v").Done(fmt.Errorf("busy: %w", checker.NotApplied(errLost)))
		h.Get("k").Saw("v", nil)
	}, "though its writes had failed"},
	"a counter": {func(h *checker.History) {
		h.Add("c", 2).Done(nil)
		h.Add("c", 5).Done(errLost)
		h.Count("c").Saw(2, nil)
		h.Count("c").Saw("7", nil)
	}, ""},
	"a counter forgets": {func(h *checker.History) {
		h.Add("c", 2).Done(nil)
		h.Count("c").Saw(0, nil)
	}, `counter "c": the counter was 0, but all that had been added by then makes 2`},
	"a set": {func(h *checker.History) {
		h.Insert("s", "a").Done(nil)
		h.Members("s").Saw([]string{"a"}, nil)
		h.Remove("s", "a").Done(nil)
		h.Contains("s", "a").Did(false, nil)
	}, ""},
	"a set forgets": {func(h *checker.History) {
		h.Insert("s", 1).Done(nil)
		h.Insert("s", 2).Done(nil)
		h.Members("s").Saw(map[int]bool{2: true}, nil)
	}, `set "s": "1" had been inserted`},
	"a queue": {func(h *checker.History) {
		h.Enqueue("q", "a").Done(nil)
		h.Enqueue("q", "b").Done(nil)
		h.Dequeue("q").Saw("a", nil)
		h.Dequeue("q").Saw("b", nil)
		h.Dequeue("q").Saw(nil, nil)
	}, ""},
	"a queue delivers twice": {func(h *checker.History) {
		h.Enqueue("q", "a").Done(nil)
		h.Dequeue("q").Saw("a", nil)
		h.Dequeue("q").Saw("a", nil)
	}, `"a" was taken from the queue twice`},
	"a lock": {func(h *checker.History) {
		h.Lock("l", "x").Done(nil)
		h.Lock("l", "y").Did(false, nil)
		h.Unlock("l", "x").Done(nil)
		h.Lock("l", "y").Done(nil)
	}, ""},
	"a lock with two owners": {func(h *checker.History) {
		h.Lock("l", "x").Done(nil)
		h.Lock("l", "y").Done(nil)
	}, `"x" and "y" held the lock at the same time`},
	"a list": {func(h *checker.History) {
		h.Append("l", 1).Done(nil)
		h.List("l").Saw([]int{1}, nil)
	}, ""},
	"a list in two orders": {func(h *checker.History) {
		one, two := h.Append("l", 1), h.Append("l", 2)
		one.Done(nil)
		two.Done(nil)
		h.List("l").Saw([]int{1, 2}, nil)
		h.List("l").Saw([]int{2, 1}, nil)
	}, "the answers differ at place 1"},
	"a model of one's own": {func(h *checker.History) {
		h.Do("r", register, 1).Saw(nil, nil)
		h.Do("r", register, 2).Saw(nil, errLost)
		h.Do("r", register, nil).Saw(1, nil)
		h.Do("r", register, nil).Saw(2, nil)
	}, ""},
	"which is broken": {func(h *checker.History) {
		h.Do("r", register, 1).Saw(nil, nil)
		h.Do("r", register, nil).Saw(2, nil)
	}, "no order"},
	"a drained queue": {func(h *checker.History) {
		h.Enqueue("q", "a").Done(nil)
		h.Enqueue("q", "b").Done(nil)
		h.Drain("q").Saw([]string{"b", "a"}, nil)
	}, ""},
	"a drain reveals a lost value": {func(h *checker.History) {
		h.Enqueue("q", "a").Done(nil)
		h.Enqueue("q", "b").Done(nil)
		h.Drain("q").Saw([]string{"b"}, nil)
	}, `queue "q": `},
	"a drain that fails may have taken anything": {func(h *checker.History) {
		h.Enqueue("q", "a").Done(nil)
		h.Enqueue("q", "b").Done(nil)
		h.Drain("q").Saw([]string{"a"}, checker.NotApplied(errLost))
		h.Dequeue("q").Saw("b", nil)
	}, ""},
	"a bank": {func(h *checker.History) {
		h.Total("b", 100)
		h.Transfer("b", 0, 1, 30).Done(nil)
		h.Balances("b").Saw([]int{20, 80}, nil)
		h.Balances("b").Saw(map[string]string{"0": "20", "1": "80"}, nil)
	}, ""},
	"a bank loses money": {func(h *checker.History) {
		h.Total("b", 100)
		h.Transfer("b", "ann", "bob", 30).Done(nil)
		h.Balances("b").Saw(map[string]int64{"ann": 20, "bob": 50}, nil)
	}, `bank "b": `},
	"a bank is overdrawn": {func(h *checker.History) {
		h.Transfer("b", 0, 1, 70).Done(nil)
		h.Balances("b").Saw([]int{-20, 120}, nil)
	}, `bank "b": `},
	"a bank allows overdrafts": {func(h *checker.History) {
		h.AllowOverdrafts("b")
		h.Transfer("b", 0, 1, 70).Done(nil)
		h.Balances("b").Saw([]int{-20, 120}, nil)
	}, ""},
	"a model without a step":       {func(h *checker.History) { h.Do("r", porcupine.Model{}, 1).Saw(1, nil) }, "needs Init"},
	"a count that is not a number": {func(h *checker.History) { h.Count("c").Saw(1.5, nil) }, `"1.5" is not a 64-bit integer`},
	"members that are not a slice": {func(h *checker.History) { h.Members("s").Saw(1, nil) }, "a slice is expected"},
	"nothing was recorded":         {func(h *checker.History) { h.First("k", 1) }, "proves nothing"},
	"nothing was answered":         {func(h *checker.History) { h.Put("k", "v").Done(errLost) }, "proves nothing"},
	"reported twice": {func(h *checker.History) {
		p := h.Put("k", "v")
		p.Done(nil)
		p.Done(nil)
	}, "reported twice"},
}

// Goal: each kind of object passes when its answers fit, and fails with words that say what is
// wrong.
func TestVerdicts(t *testing.T) { requireVerdicts(t, verdicts) }

// Goal: the picture in the text shows what overlapped. Method: the whole message of one failure.
func TestTimeline(t *testing.T) {
	got := judge(t, func(h *checker.History) {
		old := h.Put("k", "old")
		old.Done(nil)
		slow := h.Put("k", "new")
		h.Get("k").Saw("new", nil)
		h.Get("k").Saw("old", nil)
		slow.Done(nil)
	})
	require.Len(t, places.FindAllString(got, -1), 4)
	require.Contains(t, places.ReplaceAllString(got, ""), strings.Trim(`
  put "old"    ├──┤
  put "new"          ├──────────────┤
  get = "new"           ├──┤
  get = "old"                 ├──┤`, "\n"), got)
	require.Contains(t, got, "Picture: ")
}

// Goal: clients report at the same time. Method: a correct store with eight clients, and the race
// detector.
func TestConcurrentClients(t *testing.T) {
	h := checker.New(t)
	var store sync.Map
	var clients sync.WaitGroup
	for c := range 8 {
		clients.Go(func() {
			for i := range 50 {
				value := fmt.Sprint(c, "-", i)
				put := h.Put("k", value)
				store.Store("k", value)
				put.Done(nil)
				get := h.Get("k")
				v, _ := store.Load("k")
				get.Saw(v, nil)
			}
		})
	}
	clients.Wait()
}
