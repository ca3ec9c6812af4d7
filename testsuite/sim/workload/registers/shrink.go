package registers

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

func (definition) Cuts() []plan.Edit {
	return []plan.Edit{
		{Name: "drop keys", Items: func(p *plan.Plan) int { return len(p.Keys()) }, Apply: dropKeys},
		{Name: "drop clients", Items: func(p *plan.Plan) int { return p.Clients }, Apply: (*plan.Plan).DropClients},
		{Name: "drop operations", Items: countOperations, Apply: func(p *plan.Plan, from, to int) {
			p.Operations = slices.Delete(p.Operations, from, to)
		}},
		{Name: "drop extra keys", Items: extraKeys, Apply: dropExtraKeys},
	}
}

// Simplifications implements plan.Simplifier.
func (definition) Simplifications() []plan.Edit {
	edit := func(name string, change func(p *plan.Plan, op *plan.Operation)) plan.Edit {
		return plan.Edit{Name: name, Items: countOperations, Apply: func(p *plan.Plan, from, to int) {
			for i := from; i < to; i++ {
				change(p, &p.Operations[i])
			}
		}}
	}
	return []plan.Edit{
		edit("one client", func(_ *plan.Plan, op *plan.Operation) { op.Client = 1 }),
		edit("one key", func(p *plan.Plan, op *plan.Operation) { op.Key = p.Operations[0].Key }),
		edit("plain operations", func(_ *plan.Plan, op *plan.Operation) { op.NoSession, op.Stale, op.Follower = false, false, false }),
		edit("plain writes", func(_ *plan.Plan, op *plan.Operation) {
			if op.Kind.Conditional() {
				op.Kind = history.Put
			}
		}),
	}
}

func countOperations(p *plan.Plan) int { return len(p.Operations) }

func dropKeys(p *plan.Plan, from, to int) {
	gone := p.Keys()[from:to]
	p.Operations = slices.DeleteFunc(p.Operations, func(op plan.Operation) bool { return slices.Contains(gone, op.Key) })
	for i := range p.Operations {
		op := &p.Operations[i]
		if op.Also = slices.DeleteFunc(op.Also, func(item plan.Item) bool { return slices.Contains(gone, item.Key) }); len(op.Also) == 0 {
			op.Also = nil
		}
	}
}

// dropExtraKeys turns multi-key operations and scans into single ones.
func dropExtraKeys(p *plan.Plan, from, to int) {
	n := 0
	for i := range p.Operations {
		op := &p.Operations[i]
		if op.Scan == 0 && len(op.Also) == 0 {
			continue
		}
		if n >= from && n < to {
			op.Scan, op.Also = 0, nil
		}
		n++
	}
}

// extraKeys counts the multi-key operations.
func extraKeys(p *plan.Plan) (n int) {
	for i := range p.Operations {
		if op := &p.Operations[i]; op.Scan > 0 || len(op.Also) > 0 {
			n++
		}
	}
	return n
}
