package checker

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// Judge fails the test if the history has no explanation. It is called when the test ends; a test
// may call it earlier, when all clients have ended.
func (h *History) Judge() {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.judged {
		return
	}
	h.judged = true
	answered := h.judgeRegisters() + h.judgeObjects() + h.judgeOthers()
	if answered == 0 {
		h.t.Errorf("checker: no operation was answered, so this test shows nothing")
	}
}

func (h *History) judgeRegisters() (answered int) {
	h.t.Helper()
	if len(h.registers) == 0 {
		return 0
	}
	all := &history.History{}
	for _, op := range h.registers {
		all.Operations = append(all.Operations, *op)
	}
	if err := all.Validate(); err != nil {
		h.t.Errorf("checker: %v", err)
		return 1
	}
	r := linear.Check(all, linear.Options{})
	pictures := ""
	if len(r.Findings) > 0 {
		pictures = h.draw(r.WriteVisualization)
	}
	for i := range r.Findings {
		h.t.Errorf("%s%s", ExplainKey(all, &r.Findings[i]), pictures)
		pictures = ""
	}
	for _, u := range r.Undecided {
		h.undecided("key "+fmt.Sprintf("%q", u.Key), u.Reason)
	}
	return r.Acknowledged
}

func (h *History) undecided(what, why string) {
	h.t.Helper()
	h.t.Errorf("%s: could not be decided (%s): let fewer operations overlap, or give each write a value of its own", what, why)
}

func (h *History) judgeObjects() (answered int) {
	h.t.Helper()
	for _, m := range objects.Models {
		var ops []objects.Operation
		for _, op := range h.objects[m] {
			if op != nil {
				ops = append(ops, *op)
			}
		}
		r, err := objects.Check(m, ops, objects.Options{})
		if err != nil {
			h.t.Errorf("checker: %v", err)
			continue
		}
		answered += r.Answered
		for i := range r.Findings {
			h.t.Errorf("%s %q: %s", m, r.Findings[i].Object, Explain(&r.Findings[i]))
		}
		for _, name := range r.Undecided {
			h.undecided(fmt.Sprintf("%s %q", m, name), "too many orders are possible")
		}
	}
	return answered
}

func (h *History) judgeOthers() (answered int) {
	h.t.Helper()
	for i, name := range slices.Sorted(maps.Keys(h.others)) {
		o := h.others[name]
		var ops []porcupine.Operation
		for _, op := range o.ops {
			if op == nil {
				continue
			}
			ops = append(ops, *op)
			if op.Return != history.Never {
				answered++
			}
		}
		result, info := porcupine.CheckOperationsVerbose(o.model, ops, 0)
		if result != porcupine.Illegal {
			continue
		}
		picture := h.draw(func(dir string) ([]string, error) {
			path := filepath.Join(dir, fmt.Sprintf("object-%03d.html", i+1))
			return []string{path}, porcupine.VisualizePath(o.model, info, path)
		})
		const most = 40
		var bars []bar
		for _, op := range ops[max(0, len(ops)-most):] {
			bars = append(bars, bar{"", describe(&o.model, &op), op.Call, op.Return})
		}
		h.t.Errorf("%q: %s\n%s%s", name, objects.NoOrder, timeline(bars), picture)
	}
	return answered
}

// draw has pictures written to a directory, and returns a line that says where they are, "" if that
// failed.
func (h *History) draw(write func(dir string) ([]string, error)) string {
	var dir string
	var err error
	if t, ok := h.t.(interface{ ArtifactDir() string }); ok {
		dir = t.ArtifactDir()
	} else if dir, err = os.MkdirTemp("", "checker-"); err != nil {
		return ""
	}
	paths, err := write(dir)
	if err != nil {
		return ""
	}
	return "\nPicture: " + strings.Join(paths, " ")
}
