package raft

import "sync"

// The explorer calls the core once for each state of a replica and each event, and looks the result
// up afterwards. The specification needs the whole group, so the reaction keeps a recording of what
// the core has reported, and each transition replays it in the state of the specification to which
// the path there has led.

// writeSeq is the number of every write in a recording. The explorer renumbers the writes in each
// state, and needs no numbers here: writes complete one by one, oldest first.
const writeSeq = 1

// recording has what a replica and its disk have reported during one event.
type recording struct {
	Replica ReplicaID
	Reports []report
}

// report is an event of the core, or else a write that has completed.
type report struct {
	Event   *Event
	Written *Persist
}

// Observe implements Observer.
func (r *recording) Observe(e Event) {
	if e.Seq != 0 {
		e.Seq = writeSeq
	}
	r.Reports = append(r.Reports, report{Event: copyOf(&e)})
}

// written records a completed write, unless r is nil.
func (r *recording) written(p Persist) {
	if r == nil {
		return
	}
	p.Seq = writeSeq
	r.Reports = append(r.Reports, report{Written: copyOf(&p)})
}

func (r *recording) replay(c Checker) {
	replica := c.Replica(r.Replica)
	for _, report := range r.Reports {
		if report.Event != nil {
			replica.Observe(*report.Event)
		} else {
			replica.Written(report.Written)
		}
	}
}

// specState is a state of the specification. Many states of the explorer share one.
type specState struct {
	saved string

	mu sync.Mutex
	// accepted has the recordings that the specification has accepted in this state.
	accepted []specTransition
}

type specTransition struct {
	recording *recording
	to        *specState
}

// specTable is shared by all workers. It has each recording and each specState once, so that the
// specification executes a recording only once in each of its states.
type specTable struct {
	mu         sync.Mutex
	recordings map[string]*recording
	states     map[string]*specState
}

func newSpecTable() *specTable {
	return &specTable{recordings: map[string]*recording{}, states: map[string]*specState{}}
}

// recording returns the first recording that is equal to r.
func (t *specTable) recording(r *recording) *recording {
	form := string(encode(r, nil))
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.recordings[form] == nil {
		t.recordings[form] = r
	}
	return t.recordings[form]
}

// state returns the state that a checker is in.
func (t *specTable) state(c Checker) *specState {
	saved := c.Save()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.states[saved]
	if s == nil {
		s = &specState{saved: saved}
		t.states[saved] = s
	}
	return s
}

// executions counts the different pairs of a state and a recording that were accepted.
func (t *specTable) executions() (n int) {
	for _, s := range t.states {
		n += len(s.accepted)
	}
	return n
}

// specAfter returns the state to which a recording leads, or the step that the specification
// rejects. Both states are nil in a search without the specification.
func (w *worker) specAfter(from *specState, r *recording) (*specState, error) {
	if from == nil {
		return nil, nil
	}
	from.mu.Lock()
	defer from.mu.Unlock()
	for _, t := range from.accepted {
		if t.recording == r {
			return t.to, nil
		}
	}
	if w.loaded != from {
		w.checker.Load(from.saved)
	}
	w.loaded = nil
	r.replay(w.checker)
	if err := w.checker.Err(); err != nil {
		return nil, err
	}
	w.loaded = w.spec.state(w.checker)
	from.accepted = append(from.accepted, specTransition{r, w.loaded})
	return w.loaded, nil
}
