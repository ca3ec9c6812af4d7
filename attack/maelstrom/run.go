package maelstrom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/checker/report"
)

// Run runs a test. It returns an error if the options are wrong, if a node breaks the protocol, or
// if the test cannot be carried out.
func Run(ctx context.Context, o Options) (*engine.Result, error) {
	if o.Seed == 0 {
		o.Seed = 1 + rand.Uint64N(1e9)
	}
	if err := o.prepare(); err != nil {
		return nil, err
	}
	w, err := newWorkload(&o)
	if err != nil {
		return nil, err
	}
	parent, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	name := "maelstrom-" + o.Workload
	dir, err := engine.NewDir(parent, name)
	if err != nil {
		return nil, err
	}
	s := newSystem(&o, dir)
	rate := cmp.Or(o.Rate, 1) // The engine paces the steps even of the idle workload.
	cfg := engine.Config{
		Name: name, Dir: dir, System: s, Driver: &clients{system: s}, Workload: measured{w, s},
		Faults: o.plan(), Course: s.course, Clients: o.Clients, Rate: rate, Timeout: o.Timeout, Ready: o.Ready,
		Recovery: o.wait(), Settle: o.Recovery,
		Settings: []report.Section{{Title: "Flags", Facts: o.allFlags()}},
		Replay:   []report.Replay{{Command: o.command(), Shows: "the same faults, but not the same order of messages"}},
		Log:      o.Log, Progress: o.Progress,
	}
	res, err := engine.Run(ctx, cfg)
	if s.broken.Err() != nil {
		res, err = nil, context.Cause(s.broken)
	}
	if blamed, ok := errors.AsType[*nodeError](err); ok {
		err = fmt.Errorf("%w%s", err, engine.LastOutput(s.Output(blamed.id)))
	}
	if err != nil {
		return nil, fmt.Errorf("%w\nThe logs of the nodes are in %s", err, dir)
	}
	return res, nil
}
