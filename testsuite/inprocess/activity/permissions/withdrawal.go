package permissions

import (
	"context"
	"strings"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// reliance is a permission that a visitor was granted for something unfinished, such as a watch or
// a queued transaction. Random changes seldom remove just that permission in time, so the
// administrator does it on request.
type reliance struct {
	who  access.Principal
	need access.Need
}

// awaitWithdrawal sometimes asks the administrator to withdraw a permission, and then sends nothing
// until the visitor's node must enforce that. It reports whether the permission is gone.
func (v *visitor) awaitWithdrawal(need access.Need) (gone bool) {
	const maxPauses = 12
	p, node, asked := v.run.Plan, access.AnyNode, false
	pause := p.HealAt / callsPerVisitor
	// The first pause lets the visitor's last request arrive.
	if !p.Sharded() || v.run.Now() >= p.HealAt || v.who.Role != access.User || v.random.IntN(4) == 0 || !sleep.For(v.lasts, pause) {
		return false
	}
	if v.node != nil {
		node = v.node.Number
	}
	v.locked(func() {
		if l := v.line.Newest(); v.reliance == nil && l.Restricted && l.Allows(v.who, need) {
			v.reliance, asked = &reliance{v.who, need}, true
		}
	})
	for n := 0; asked && !gone && n < maxPauses && sleep.For(v.lasts, pause); n++ {
		v.locked(func() { gone = !v.line.Since(v.line.Mark(), node).MayAllow(v.who, need) })
	}
	if gone {
		v.run.Count("permissions withdrawn while a call relied on them", 1)
	}
	return gone
}

// withdraw returns the grants that its last call removed, and then removes the grants or replaces
// the token that a visitor relies on. It reports whether all changes were confirmed.
func (a *administrator) withdraw(ctx context.Context, o *inprocess.Operator) bool {
	changes := a.withdrawn
	a.withdrawn = nil
	a.locked(func() {
		if a.reliance != nil {
			changes, a.reliance = append(changes, a.withdrawal(a.reliance)...), nil
		}
	})
	for _, c := range changes {
		if a.request(c) && !a.send(ctx, o) {
			return false
		}
	}
	return true
}

// withdrawal returns the changes that end a reliance. The caller holds mu.
func (a *administrator) withdrawal(r *reliance) (changes []access.Change) {
	c := access.Change{Role: r.who.Role, Names: []string{r.who.Name.Name}}
	if r.who.Secret != "" && passwordHashes[r.who.Secret] == nil && plan.Pick(a.random, true, true, false) {
		c.Action, c.Secret = access.OnlyToken, secure.NewToken(inprocess.ClusterName)
		return []access.Change{c}
	}
	for prefix, granted := range a.line.Newest().Entries[r.who.Name].Grants {
		if strings.HasPrefix(r.need.Key, prefix) && granted&r.need.Permission != 0 {
			c.Need = access.Need{Permission: granted, Key: prefix}
			a.withdrawn = append(a.withdrawn, c)
			c.Need.Permission &^= r.need.Permission
			changes = append(changes, c)
		}
	}
	return changes
}
