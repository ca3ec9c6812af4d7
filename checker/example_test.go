package checker_test

import (
	"fmt"
	"os"
	"strings"

	"github.com/holdfastdb/holdfast/checker"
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
	if p.cleanup(); !p.failed {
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
