package jepsen

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
)

// maxIgnored bounds the unknown fields that a note lists.
const maxIgnored = 8

// doubts collects signs that a file means something else than the reader assumes, which could lead
// to a wrong verdict.
type doubts struct {
	// ignored are the names of unknown fields, the first of which is at ignoredAt.
	ignored   []string
	ignoredAt place
	// blindRead is the first successful read that has unknown fields but no :value. valued is set
	// if any successful read has a :value.
	blindRead place
	valued    bool
	// earliest and latest are the extremes of :time. setback is how far it fell below latest at
	// most, which was at setbackAt.
	earliest, latest, setback int64
	setbackAt                 place
}

// observe looks at a client's event, which is also given as an operation.
func (d *doubts) observe(f *File, e *event, op *operation) {
	for _, name := range e.others {
		if len(d.ignored) == 0 {
			d.ignoredAt = op.completed
		}
		if len(d.ignored) < maxIgnored && !slices.Contains(d.ignored, string(name)) {
			d.ignored = append(d.ignored, string(name))
		}
	}
	if op.outcome == history.OK && !d.valued && isRead(f.function(op)) {
		d.valued = len(e.value) > 0
		if len(e.others) > 0 && d.blindRead.line == 0 {
			d.blindRead = op.completed
		}
	}
	if t := op.callTime; t > 0 {
		if d.latest == 0 || t < d.earliest {
			d.earliest = t
		}
		d.latest = max(d.latest, t)
		if d.latest-t > d.setback {
			d.setback, d.setbackAt = d.latest-t, op.completed
		}
	}
}

// conclude adds notes to the file, or rejects it.
func (d *doubts) conclude(f *File) error {
	ignored := shorten(":"+strings.Join(d.ignored, ", :"), 200)
	if d.blindRead.line > 0 && !d.valued {
		return f.errorf(d.blindRead, "no successful read has a :value, but operations have unknown fields (%s): put the result of a read in :value", ignored)
	}
	if len(d.ignored) > 0 {
		f.notes.add(d.ignoredAt, "unknown fields are ignored (%s); if one of them names the key or object, call it :key", ignored)
	}
	// Jepsen's threads read the clock shortly before they append an event, so small setbacks are
	// usual.
	if d.setback > (d.latest-d.earliest)/4 {
		f.notes.add(d.setbackAt, ":time goes back by %d; the order of events is taken from the file, so sort the file if it joins the logs of several clients", d.setback)
	}
	return nil
}
