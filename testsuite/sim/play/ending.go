package play

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// readLog takes faults, and what happened to processes, from the log of events.
func (r *recorder) readLog(log *events.Log) {
	rec := r.recording
	add := func(e *events.Event, kind string, node int, text string) {
		rec.Events = append(rec.Events, Event{At: e.At / 1000, Text: text, Kind: kind, Node: node})
	}
	for _, e := range append(slices.Clone(log.Before()), log.After()...) {
		switch e.Kind {
		case events.Fault, events.Change:
			text, node := "", 0
			if e.Fault <= len(r.began) {
				b := r.began[e.Fault-1]
				text, node = describeFault(b.Fault, b.Target), b.Target
			}
			rec.Faults = append(rec.Faults, Fault{At: e.At / 1000, End: -1, Kind: e.Name, Nodes: e.Targets})
			add(&e, "fault", node, text)
		case events.FaultEnd:
			if e.Fault <= len(rec.Faults) {
				f := &rec.Faults[e.Fault-1]
				f.End = e.At / 1000
				if text := describeEnd(f); text != "" {
					add(&e, "fault", 0, text)
				}
			}
		case events.Up:
			if e.At > 0 {
				add(&e, "process", e.Node, fmt.Sprintf("Node %d starts, and reads its log from disk.", e.Node))
			}
		case events.Stopped:
			add(&e, "process", e.Node, fmt.Sprintf("Node %d stops serving: %s.", e.Node, e.Name))
		case events.Healed:
			add(&e, "fault", 0, "All faults end. Now the cluster must recover, and clients write and read every key once more.")
		}
	}
}

// describeFault is a sentence about a fault without its duration, which a person may still decide.
func describeFault(f *plan.Fault, target int) string {
	switch f.Kind {
	case plan.Isolate:
		if f.Param == 1 {
			return fmt.Sprintf("Node %d is cut off from the other nodes. Clients still reach it.", target)
		}
		return fmt.Sprintf("Node %d is cut off from the other nodes and from clients.", target)
	case plan.Kill:
		return fmt.Sprintf("The process of node %d is killed. Its disk keeps what was written.", target)
	case plan.SlowDisk:
		return fmt.Sprintf("The disk of node %d becomes slow: each write takes %d ms longer.", target, f.Param)
	case plan.Drain:
		return fmt.Sprintf("The operator drains node %d: its replicas will move to other nodes.", target)
	}
	short := *f
	short.For = f.For.Round(time.Millisecond)
	return short.Describe(target)
}

func describeEnd(f *Fault) string {
	switch nodes := list(f.Nodes); f.Kind {
	case plan.Isolate.Name, plan.Split.Name, plan.OneWay.Name:
		return fmt.Sprintf("Node %s is connected to the others again.", nodes)
	case plan.SlowDisk.Name:
		return fmt.Sprintf("The disk of node %s is fast again.", nodes)
	case plan.Pause.Name:
		return fmt.Sprintf("Node %s continues.", nodes)
	}
	return ""
}

// readHistory takes the requests of clients from the history.
func (r *recorder) readHistory(h *history.History) {
	rec := r.recording
	for i := range h.Operations {
		op := &h.Operations[i]
		q := Request{At: op.CallTime / 1000, End: -1, Client: int(op.Client), What: what(&op.Input), Final: op.CallTime/1000 >= rec.Healed}
		if op.Outcome != 0 && op.ReturnTime > 0 {
			q.End, q.Outcome, q.Answer = op.ReturnTime/1000, op.Outcome.String(), answer(op)
		}
		rec.Requests = append(rec.Requests, q)
		if q.Final {
			continue
		}
		who := "The client"
		if rec.Clients > 1 {
			who = fmt.Sprintf("Client %d", q.Client)
		}
		rec.Events = append(rec.Events, Event{At: q.At, Kind: "client", Text: fmt.Sprintf("%s asks: %s.", who, q.What)})
		if q.End >= 0 {
			rec.Events = append(rec.Events, Event{At: q.End, Kind: "client", Text: fmt.Sprintf("%s asked: %s. The response: %s.", who, q.What, q.Answer)})
		}
	}
}

func what(in *history.Input) string {
	key := show(in.Key)
	switch in.Kind {
	case history.Get:
		return "read " + key
	case history.Put:
		return "write " + key + " = " + show(in.Value)
	case history.Erase:
		return "delete " + key
	case history.PutIfAbsent:
		return "write " + key + " = " + show(in.Value) + " if the key does not exist"
	case history.CASValue:
		return "write " + key + " = " + show(in.Value) + " if it is " + show(in.ExpectValue)
	}
	return fmt.Sprintf("write %s = %s if it has version %d", key, show(in.Value), in.ExpectVersion)
}

func answer(op *history.Operation) string {
	switch op.Outcome {
	case history.Failed:
		return "failed, without any effect"
	case history.Unknown:
		return "timed out, so it may or may not have taken effect"
	}
	seen, saw := op.Observed()
	switch {
	case op.Kind == history.Get && saw:
		return show(op.Key) + " = " + show(seen)
	case op.Kind == history.Get:
		return "there is no " + show(op.Key)
	case op.Kind.Conditional() && !op.Result.Swapped && saw:
		return "not written, it is " + show(seen)
	case op.Kind.Conditional() && !op.Result.Swapped:
		return "not written"
	case op.Kind == history.Erase && !op.Result.Found && !op.Result.FoundUnknown:
		return "there was no " + show(op.Key)
	}
	return "done"
}

// trim removes what came after a time. A verdict is only left if a guarantee was violated before
// that time.
func (r *Recording) trim(end int64) {
	r.Length = min(r.Length, end)
	r.Processes = until(r.Processes, end, func(s *ProcessState) *int64 { return &s.At }, nil)
	r.Replicas = until(r.Replicas, end, func(s *ReplicaState) *int64 { return &s.At }, nil)
	r.Messages = until(r.Messages, end, func(m *Message) *int64 { return &m.At }, func(m *Message) *int64 { return &m.End })
	r.Requests = until(r.Requests, end, func(q *Request) *int64 { return &q.At }, func(q *Request) *int64 { return &q.End })
	for i := range r.Requests {
		if q := &r.Requests[i]; q.End < 0 {
			q.Outcome, q.Answer = "", ""
		}
	}
	for i := range r.Messages {
		if m := &r.Messages[i]; m.End < 0 {
			m.Lost = ""
		}
	}
	r.Events = until(r.Events, end, func(e *Event) *int64 { return &e.At }, nil)
	r.Faults = until(r.Faults, end, func(f *Fault) *int64 { return &f.At }, func(f *Fault) *int64 { return &f.End })
	r.Cuts = until(r.Cuts, end, func(c *CutLink) *int64 { return &c.At }, func(c *CutLink) *int64 { return &c.End })
	r.Verdict.Reasons = nil
	r.Verdict.Violations = until(r.Verdict.Violations, end, func(v *Violation) *int64 { return &v.At }, nil)
	if len(r.Verdict.Violations) == 0 {
		r.Verdict = Verdict{}
	}
}

// until keeps what began before a time. What ended later has not ended.
func until[T any](list []T, end int64, began, ended func(*T) *int64) []T {
	list = slices.DeleteFunc(list, func(x T) bool { return *began(&x) >= end })
	for i := range list {
		if ended != nil && *ended(&list[i]) >= end {
			*ended(&list[i]) = -1
		}
	}
	return list
}
