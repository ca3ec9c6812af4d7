package registers

import (
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// singles are the per-key operations that the history records for a multi-key operation.
type singles []*single

// Abandon implements workload.Call.
func (all singles) Abandon(c *workload.Client) {
	for _, s := range all {
		s.Abandon(c)
	}
}

// fail records the same unsuccessful completion for every key.
func (all singles) fail(c *workload.Client, d *core.Completion) {
	for _, s := range all {
		s.record(c, d.Outcome, workload.ErrorOf(d), nil)
	}
}

// multi is a pending MultiGet or MultiPut. The history has one operation per key, because the
// client does not guarantee atomicity across keys.
type multi struct{ singles }

func (d *Driver) submitMulti(c *workload.Client, op *plan.Operation) {
	spec := core.Op{Kind: core.MultiPut, Stale: op.Stale, Follower: op.Follower, NoSession: op.NoSession, Deadline: c.Deadline()}
	if op.Kind == history.Get {
		spec.Kind = core.MultiGet
	}
	m := &multi{}
	for _, item := range append([]plan.Item{{Kind: op.Kind, Key: op.Key, Value: op.Value}}, op.Also...) {
		m.singles = append(m.singles, d.invoke(c, &history.Input{Kind: item.Kind, Key: item.Key, Value: item.Value, Stale: op.Stale}))
		spec.Items = append(spec.Items, core.Item{Kind: kinds[item.Kind], Key: []byte(item.Key), Value: []byte(item.Value)})
	}
	c.Begin(m)
	c.Submit(m, spec)
}

// Complete implements workload.Call.
func (m *multi) Complete(c *workload.Client, d *core.Completion) bool {
	if d.Result.Items == nil { // the request was never sent
		m.fail(c, d)
		return true
	}
	for i, s := range m.singles {
		item := &d.Result.Items[i]
		s.record(c, item.Outcome, item.Err, &core.Result{ItemResult: *item, Partition: item.Partition, Index: item.Index, Node: item.Node})
	}
	return true
}

// scan is a pending scan of all keys. The history has one read for each key of the plan. Each read
// lasts from the start of the first page to the end of the last, since any page may contain it.
type scan struct {
	singles
	// found holds the keys of the pages so far.
	found map[string]core.Result
	spec  core.Op
}

func (d *Driver) submitScan(c *workload.Client, op *plan.Operation) {
	s := &scan{
		found: make(map[string]core.Result),
		spec:  core.Op{Kind: core.Scan, Limit: op.Scan, Follower: op.Follower, Deadline: c.Deadline()},
	}
	for _, key := range d.run.Keys {
		s.singles = append(s.singles, d.invoke(c, &history.Input{Kind: history.Get, Key: key}))
	}
	c.Begin(s)
	c.Submit(s, s.spec)
}

// Complete implements workload.Call. It requests the next page, if there is one.
func (s *scan) Complete(c *workload.Client, d *core.Completion) bool {
	if d.Outcome != core.OK {
		s.fail(c, d)
		return true
	}
	for _, pair := range d.Result.Pairs {
		s.found[string(pair.Key)] = core.Result{
			ItemResult: core.ItemResult{Found: true, Value: pair.Value, Version: pair.Version},
			Partition:  d.Result.Partition, Index: d.Result.Index, Node: d.Result.Node,
		}
	}
	s.spec.Cursor = d.Result.Cursor
	if s.spec.Cursor != nil {
		c.Submit(s, s.spec)
		return false
	}
	for _, read := range s.singles {
		r := s.found[read.input.Key]
		read.record(c, core.OK, nil, &r)
	}
	return true
}
