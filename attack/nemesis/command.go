package nemesis

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// retryPause is the time between two attempts of a command that must succeed.
const retryPause = 200 * time.Millisecond

// command carries out a step of the kind Command.
func (in *injector) command(ctx context.Context, s Step) {
	f, a := &in.plan.Faults[s.Fault], in.begin(s)
	do, undo := in.shell(f.Run), in.shell(f.Undo)
	if f.Action != nil {
		do = func(ctx context.Context, id uint64) error { return f.Action.Do(ctx, in.target.Operator.EnvOf(id)) }
		undo = func(ctx context.Context, id uint64) error { return f.Action.Undo(ctx, in.target.Operator.EnvOf(id)) }
	}
	var done []uint64
	for _, id := range s.Nodes {
		if in.attempt(in.lasts, id, do) == nil {
			done = append(done, id)
		}
	}
	text := in.plan.describe(s)
	a.Effects = uint64(len(done))
	if len(done) < len(s.Nodes) {
		text += fmt.Sprintf(" (%d of %d failed)", len(s.Nodes)-len(done), len(s.Nodes))
	}
	in.logf(s.Kind, "%s", text)
	if !f.instant() {
		in.wait(s.For)
		for _, id := range s.Nodes {
			if slices.Contains(done, id) {
				in.insist(ctx, "undoing a command", id, undo)
			} else {
				_ = in.attempt(ctx, id, undo) // A command that has failed may have done a part of its work.
			}
		}
	}
	in.end(ctx, a, s, 0)
}

// task is something that is done for one node.
type task func(ctx context.Context, id uint64) error

func (in *injector) shell(command string) task {
	return func(ctx context.Context, id uint64) error { return in.target.Operator.RunFor(ctx, id, command) }
}

func (in *injector) attempt(ctx context.Context, id uint64, do task) error {
	ctx, cancel := context.WithTimeout(ctx, in.plan.Patience)
	defer cancel()
	return do(ctx, id)
}

// insist repeats a task until it succeeds. Another fault may stand in its way for Plan.Patience, so
// it takes twice that time before it gives up with an error (NEMESIS-3).
func (in *injector) insist(ctx context.Context, doing string, id uint64, do task) {
	for deadline := time.Now().Add(2 * in.plan.Patience); ; {
		err := in.attempt(ctx, id, do)
		if err == nil || !sleep.For(ctx, retryPause) {
			return
		}
		if time.Now().After(deadline) {
			in.x.Try(doing, err)
			return
		}
	}
}

// runBefore runs Fault.Before, and reports whether the step can begin.
func (in *injector) runBefore(s Step) bool {
	command := in.plan.Faults[s.Fault].Before
	for _, id := range s.Nodes {
		if command != "" && in.attempt(in.lasts, id, in.shell(command)) != nil {
			in.logf(s.Kind, "skipped, because the command before it has failed; see clients.log")
			return false
		}
	}
	return true
}

// runAfter runs Fault.After.
func (in *injector) runAfter(ctx context.Context, s Step) {
	command := in.plan.Faults[s.Fault].After
	for _, id := range s.Nodes {
		if command != "" {
			in.insist(ctx, "running the command after a fault", id, in.shell(command))
		}
	}
}

// stopNodes begins a step of the kind Stop, and returns lines for the log.
func (in *injector) stopNodes(ctx context.Context, a *Active, s Step) (details []string) {
	for _, id := range s.Nodes {
		stopping, cancel := context.WithTimeout(ctx, in.plan.Patience)
		if in.x.Stop(stopping, a, id) {
			in.x.Count("nodes that were killed, because they did not stop", 1)
			details = append(details, fmt.Sprintf("node %d was killed, because it had not stopped after %v", id, in.plan.Patience))
		}
		cancel()
		if start := in.plan.Faults[s.Fault].Start; start != "" {
			in.x.Try("upgrading", in.target.Operator.Upgrade(id, start))
		}
	}
	return details
}
