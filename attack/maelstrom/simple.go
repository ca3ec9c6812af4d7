package maelstrom

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

// stateless has the methods that the workloads with one operation and no final reads share.
type stateless struct {
	name string
	kind driver.Kind
}

func (w stateless) Name() string                                { return w.name }
func (w stateless) Kinds() []driver.Kind                        { return []driver.Kind{w.kind} }
func (stateless) Probe() driver.Op                              { return driver.Op{Kind: initOnly} }
func (stateless) Final(context.Context, workload.Session) error { return nil }

// echo is the workload in which a node returns what it is sent.
type echo struct {
	stateless
	nodes Names
}

// echoRequest is the text to send. Its result is the canonical JSON that came back.
type echoRequest string

func (r echoRequest) fields() fields { return fields{"echo": string(r)} }

func (echoRequest) parse(reply body) (any, error) {
	if reply["echo"] == nil {
		return nil, errors.New(`has no "echo"`)
	}
	return canonical(reply["echo"]), nil
}

func (w echo) Step(ctx context.Context, s workload.Session) {
	s.Do(ctx, driver.Op{Kind: w.kind, Custom: echoRequest(fmt.Sprint("hello ", s.Rand().IntN(1e6)))})
}

func (w echo) Check(_ context.Context, run *workload.Run) *workload.Checked {
	f := newFindings(w.name, run)
	for i := range run.Entries {
		e := &run.Entries[i]
		if sent := string(encode(e.Op.Custom)); e.Outcome == history.OK && e.Result.Custom != sent {
			f.add("changed", fmt.Sprintf("%s was sent %s, but returned %s", w.nodes.name(uint64(e.Node)), sent, excerpt(e.Result.Custom.(string))), e)
		}
	}
	return f.Checked("Checked that each reply repeats its request.")
}

// uniqueIDs is the workload in which nodes generate IDs.
type uniqueIDs struct{ stateless }

// generateRequest asks for an ID. Its result is canonical JSON.
type generateRequest struct{}

func (generateRequest) fields() fields { return fields{} }

func (generateRequest) parse(reply body) (any, error) {
	if reply["id"] == nil {
		return nil, errors.New(`has no "id"`)
	}
	return canonical(reply["id"]), nil
}

func (w uniqueIDs) Step(ctx context.Context, s workload.Session) {
	s.Do(ctx, driver.Op{Kind: w.kind, Custom: generateRequest{}})
}

func (w uniqueIDs) Check(_ context.Context, run *workload.Run) *workload.Checked {
	f := newFindings(w.name, run)
	first := map[string]*workload.Entry{}
	for i := range run.Entries {
		e := &run.Entries[i]
		if e.Outcome != history.OK {
			continue
		}
		if id := e.Result.Custom.(string); first[id] == nil {
			first[id] = e
		} else {
			f.add("duplicate", fmt.Sprintf("the ID %s was generated twice", excerpt(id)), first[id], e)
		}
	}
	return f.Checked("Checked that no ID was generated twice.")
}

// idle is the workload of a run with the rate 0, in which the nodes only talk to each other.
type idle struct{ stateless }

func (idle) Step(context.Context, workload.Session) {}

func (w idle) Check(_ context.Context, run *workload.Run) *workload.Checked {
	f := newFindings(w.name, run)
	f.Require("requests", 0, 1, "with --rate 0 the clients send none, so only the logs show what the nodes did")
	return f.Checked("Checked only that the nodes kept running and followed the protocol.")
}
