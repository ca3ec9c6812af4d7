package model

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// restore is the state of the partition's last restore.
type restore struct {
	id         uint64
	inProgress bool
}

// applyRestore executes the commands that restore keys and raise versions.
func (p *partition) applyRestore(index uint64, c *machine.Command) {
	current := p.restore.inProgress && p.restore.id == c.Session
	switch {
	case c.Kind == machine.CmdRaiseVersions:
		p.raiseVersions(index, c.Seq)
	case c.Kind == machine.CmdBeginRestore && c.Seq != 0 && !p.restore.inProgress && p.restore.id != c.Session && p.empty():
		p.restore, p.base = restore{c.Session, true}, max(p.base, c.Seq)
	case c.Kind == machine.CmdRestore && current:
		for i := range c.Ops {
			p.restoreKey(index, &c.Ops[i])
		}
	case c.Kind == machine.CmdEndRestore && current:
		p.restore.inProgress = false
		if p.level >= 7 {
			p.raiseVersions(index, min(c.Seq, machine.MaxRestoreBase))
		}
	}
}

// raiseVersions gives the entry at index a version of at least floor.
func (p *partition) raiseVersions(index, floor uint64) {
	p.base = max(index+p.base, floor) - index
}

// restoreKey writes a key of a backup. Its TTL begins now, unless the command is a retry. Its lease
// lasts at least as long.
func (p *partition) restoreKey(index uint64, op *kvop.Op) {
	k := p.key(string(op.Key))
	if old := k.states.now(); old.found && old.version == op.Version {
		return
	}
	s := state{found: true, value: string(op.Value), version: op.Version, term: p.newTerm(nil, op.TTL)}
	if op.Lease != 0 {
		s.lease = p.restoreLease(op.Lease)
	}
	if l := s.lease; l != nil {
		if old, end := l.terms.now(), s.term.start+op.TTL; end > old.start+old.ttl {
			ttl := max(old.ttl, op.TTL) // what a renewal grants
			l.terms.set(index, term{ttl: ttl, margin: s.term.margin, start: end - ttl})
		}
		s.term, l.keys[k] = term{}, true
	}
	k.states.set(index, s)
	p.expirable++
}

// restoreLease returns the lease with an ID, or nil if there is no room for a new one. Restored
// leases have no user, so together they get half of the table.
func (p *partition) restoreLease(id uint64) *lease {
	if limit := p.model.cfg.MaxLeases; p.leases[id] == nil && (limit == 0 || 2*len(p.leases) < limit) {
		p.leases[id] = newLease(id)
		p.expirable++
	}
	return p.leases[id]
}

func (p *partition) empty() bool {
	for _, k := range p.keys {
		if k.states.now().found {
			return false
		}
	}
	return len(p.prepared) == 0
}
