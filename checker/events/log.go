package events

import (
	"encoding/json"
	"io"
)

// DefaultLimit is the number of events that a log of a run keeps: some megabytes in a file.
const DefaultLimit = 40_000

// Log has the events of a run, sorted by time.
type Log struct {
	limit int
	first []Event
	// last is a ring of the newest events once first is full; next is the oldest of them.
	last []Event
	next int
	gap  Gap
}

// Gap describes the events that were dropped (EVT-1).
type Gap struct {
	// Events is their number; From and To are the times of the first and the last.
	Events   int
	From, To int64
}

// NewLog returns a log for at most limit events, at least 2.
func NewLog(limit int) *Log { return &Log{limit: max(limit, 2)} }

// Reset forgets all events.
func (l *Log) Reset() { *l = Log{limit: l.limit} }

// Add appends an event, which must not be older than the last one.
func (l *Log) Add(e Event) {
	switch half := l.limit / 2; {
	case len(l.first) < half:
		l.first = append(l.first, e)
	case len(l.last) < l.limit-half:
		l.last = append(l.last, e)
	default:
		out := l.last[l.next].At
		if l.gap.Events == 0 {
			l.gap.From = out
		}
		l.gap.Events, l.gap.To = l.gap.Events+1, out
		l.last[l.next] = e
		l.next = (l.next + 1) % len(l.last)
	}
}

// Before are the events up to the gap, After those after it; together they are all.
func (l *Log) Before() []Event { return l.first }

// After are the events after the gap.
func (l *Log) After() []Event {
	return append(append([]Event{}, l.last[l.next:]...), l.last[:l.next]...)
}

// Gap is the gap between Before and After.
func (l *Log) Gap() Gap { return l.gap }

// head is the first line of a file of events.
type head struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Events  int    `json:"events"`
	// Missing and its times are set if events were dropped.
	Missing     int   `json:"missing,omitempty"`
	MissingFrom int64 `json:"missing_from,omitempty"`
	MissingTo   int64 `json:"missing_to,omitempty"`
}

// Write writes the log as JSON lines: a header, then an event a line (EVT-2).
func (l *Log) Write(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	h := head{
		Format: "holdfast-events", Version: 1, Events: len(l.first) + len(l.last),
		Missing: l.gap.Events, MissingFrom: l.gap.From, MissingTo: l.gap.To,
	}
	if err := enc.Encode(h); err != nil {
		return err
	}
	for _, part := range [][]Event{l.Before(), l.After()} {
		for i := range part {
			if err := enc.Encode(&part[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Kind is the kind of an event.
type Kind string

// The kinds of events.
const (
	// Up: a node's process was started; Down: it ended, Name says how.
	Up   Kind = "up"
	Down Kind = "down"
	// Pause: a node's process was paused until Resume.
	Pause  Kind = "pause"
	Resume Kind = "resume"
	// Stopped: a running node stopped serving by itself, for the reason Name.
	Stopped Kind = "stopped"
	// Role: the node's replica of Group is now Name ("follower", "pre-candidate", "candidate" or
	// "leader") in Term; "": the node no longer has a replica.
	Role Kind = "role"
	// Snapshot: the replica's state was replaced by a snapshot up to log index Count.
	Snapshot Kind = "snapshot"
	// Table: the node got version Count of the partition table.
	Table Kind = "table"
	// Fault: fault number Fault of kind Name began at Targets. Change: the same for a change of
	// members or nodes. TookEffect: it had its first effect. FaultEnd: it ended after Count
	// effects.
	Fault      Kind = "fault"
	Change     Kind = "change"
	TookEffect Kind = "fault-bites"
	FaultEnd   Kind = "fault-end"
	// Healed: all faults were ended.
	Healed Kind = "healed"
)

// Event is one event. Fields that its kind does not have are zero.
type Event struct {
	// At is nanoseconds of the run's clock.
	At      int64  `json:"at"`
	Kind    Kind   `json:"kind"`
	Node    int    `json:"node,omitempty"`
	Group   uint64 `json:"group,omitempty"`
	Term    uint64 `json:"term,omitempty"`
	Name    string `json:"name,omitempty"`
	Fault   int    `json:"fault,omitempty"`
	Targets []int  `json:"targets,omitempty"`
	Count   uint64 `json:"count,omitempty"`
}
