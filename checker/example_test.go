package checker_test

import (
	"database/sql"
	"fmt"
	"os"
	"strings"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/consistency"
)

// printer stands in for a *testing.T. It prints the failures of a test without the paths of their
// pictures, and without the file and line of each operation.
type printer struct {
	cleanup func()
	dir     string
	failed  bool
}

func (*printer) Helper()            {}
func (p *printer) Cleanup(f func()) { p.cleanup = f }

func (p *printer) ArtifactDir() string {
	p.dir, _ = os.MkdirTemp("", "example-")
	return p.dir
}

func (p *printer) Errorf(format string, args ...any) {
	p.failed = true
	message, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\nPicture: ")
	fmt.Println(places.ReplaceAllString(message, ""))
}

// end ends the test.
func (p *printer) end() {
	p.cleanup()
	if !p.failed {
		fmt.Println("PASS")
	}
	_ = os.RemoveAll(p.dir)
}

// A counter that forgets one of two increments.
func Example() {
	t := &printer{} // in a test: its *testing.T
	h := checker.New(t)
	for range 2 {
		add := h.Add("hits", 1)
		// hits.Add(1) belongs here
		add.Done(nil)
	}
	read := h.Count("hits")
	read.Saw(1, nil)
	t.end()
	// Output:
	// counter "hits": the counter was 1, but all that had been added by then makes 2
	//   count() = 1  ├──┤
}

// A queue that delivers a message twice.
func ExampleHistory_Dequeue() {
	t := &printer{}
	h := checker.New(t)
	h.Enqueue("jobs", "resize").Done(nil)
	for range 2 {
		take := h.Dequeue("jobs")
		take.Saw("resize", nil)
	}
	t.end()
	// Output:
	// queue "jobs": "resize" was taken from the queue twice, but added once
	//   enqueue("resize")     ├──┤
	//   dequeue() = "resize"        ├──┤
	//   dequeue() = "resize"              ├──┤
}

// A store that loses a write, and reports a missing key with an error.
func ExampleHistory_NotFound() {
	load := func(string) (string, error) { return "", sql.ErrNoRows }

	t := &printer{}
	h := checker.New(t)
	h.NotFound(sql.ErrNoRows)
	h.Put("k", "v").Done(nil)
	get := h.Get("k")
	get.Saw(load("k"))
	t.end()
	// Output:
	// key "k": no order of these operations gives their answers
	//   put "v"     ├──┤
	//   get = none        ├──┤
	// The strongest level that this history satisfies is serializable.
}

// Two doctors each see that the other one is on call, and both go off call. This is write skew,
// which snapshot isolation allows. At consistency.Serializable the test would fail.
func ExampleHistory_Begin() {
	t := &printer{}
	h := checker.New(t)
	h.Consistency(consistency.SnapshotIsolation)
	h.First("ann", "on call")
	h.First("bob", "on call")

	ann, bob := h.Begin(), h.Begin()
	ann.Get("bob").Saw("on call", nil)
	bob.Get("ann").Saw("on call", nil)
	ann.Put("ann", "off")
	bob.Put("bob", "off")
	ann.Done(nil) // the result of the commit
	bob.Done(nil)

	h.Get("ann").Saw("off", nil)
	h.Get("bob").Saw("off", nil)
	t.end()
	// Output: PASS
}

// An eventually consistent set may return stale members until it has converged.
func ExampleRead_Final() {
	t := &printer{}
	h := checker.New(t)
	h.Consistency(consistency.Eventual)
	h.Insert("cart", "tea").Done(nil)
	h.Insert("cart", "milk").Done(nil)
	h.Members("cart").Saw([]string{"tea"}, nil)
	// Heal the network, and wait for the replicas to converge.
	h.Members("cart").Final().Saw([]string{"milk", "tea"}, nil)
	t.end()
	// Output: PASS
}

// A put times out, so its outcome is unknown. The first read shows that the put has taken effect,
// and the second read then returns the old value.
func ExampleHistory_Get() {
	t := &printer{}
	h := checker.New(t)
	h.Put("color", "red").Done(nil)
	h.Put("color", "blue").Done(os.ErrDeadlineExceeded)
	h.Get("color").Saw("blue", nil)
	h.Get("color").Saw("red", nil)
	t.end()
	// Output:
	// key "color": no order of these operations gives their answers
	//   put "red"                ├──┤
	//   put "blue", no response        ├──────────────┄
	//   get = "blue"                      ├──┤
	//   get = "red"                             ├──┤
	// The strongest level that this history satisfies is serializable.
}
