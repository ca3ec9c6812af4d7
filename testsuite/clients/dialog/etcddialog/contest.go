package etcddialog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

type (
	model = *etcdmodel.Model
	move  = dialog.Move[model]
)

// focus has the objects that the callers of a contest share.
type focus struct {
	key, lockName []byte
	lease         int64
}

// contest draws calls on the objects of a focus.
type contest struct {
	*Dialog
	// history has all keys at each revision that the calls have made. A response of Lock does not
	// tell when the call wrote its key, but the streams must agree with the order that is found.
	history map[int64][]*etcdpb.KeyValue
}

// contend lets a few callers meet on the same objects.
func (d *Dialog) contend(ctx context.Context) {
	if !d.MayContend() {
		return
	}
	shared := focus{lockName: d.lockName(), key: d.generator().Put().Key, lease: d.generator().Grant().Grant.ID}
	d.abandon(ctx, func(f follower) bool { // It would win, and never unlock.
		w, waits := f.(*waiter)
		return waits && bytes.Equal(w.name, shared.lockName)
	})
	drawing := *d
	drawing.focus = shared
	if d.OneIn(2) {
		drawing.Ports = []etcdtest.Client{dialog.Pick(d.Session, d.Ports...)}
	}
	c := contest{Dialog: &drawing, history: map[int64][]*etcdpb.KeyValue{}}
	for _, state := range c.draw().Play(ctx, d.Session, d.Model)[1:] {
		d.advance(state)
	}
}

func (c contest) draw() *dialog.Contest[model] {
	kinds := slices.Repeat([]callKind{{method: etcdtest.Lock}, {method: etcdtest.Campaign}}, 3)
	kinds = append(kinds, slices.DeleteFunc(c.callKinds(), func(k callKind) bool { return k.overlap == never })...)
	drawn := &dialog.Contest[model]{
		Audit: []*move{c.readHistory(), c.move(newCall(Request{Query: &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: c.focus.lease}}}))},
		Equal: func(a, b model) bool { return SameContents(a.Records(a.Revision()), b.Records(b.Revision())) == nil },
	}
	for _, kinds := range dialog.DrawCallers(c.Session, kinds...) {
		var moves []*move
		for _, kind := range kinds {
			if kind.method == etcdtest.Lock || kind.method == etcdtest.Campaign {
				moves = append(moves, c.lockAndUnlock(kind.method)...)
			} else {
				moves = append(moves, c.move(c.Dialog.draw(kind)))
			}
		}
		drawn.Callers = append(drawn.Callers, moves)
	}
	contenders := oldestContender(c.lockName())
	contenders.Query.Page.Limit = 0
	for _, earlier := range contenders.Execute(c.Model).Op.ResponseRange.Kvs {
		drawn.Callers = append(drawn.Callers, []*move{c.move(unlockOf(earlier.Key))})
	}
	return drawn
}

// move returns the move for a call that takes one step.
func (c contest) move(call *call) *move {
	return c.moveInSteps(call, func(m model) []model {
		after, err := c.explain(call, m)
		return dialog.If(err == nil, after)
	})
}

// moveInSteps returns a move whose steps must also agree with the history.
func (c contest) moveInSteps(call *call, steps ...func(model) []model) *move {
	_, port := c.anyPort(call.method)
	m := &move{Send: func(ctx context.Context) string {
		c.send(ctx, call, port)
		return fmt.Sprintf("%s {%.300v} returned {%.300v} (%v)", call.method.Name, call.request, call.response, call.err)
	}}
	for _, step := range steps {
		m.Steps = append(m.Steps, func(before model) []model {
			return slices.DeleteFunc(step(before), func(after model) bool {
				return after.Revision() != before.Revision() && !c.isInHistory(after)
			})
		})
	}
	return m
}

func allKeysAt(revision int64) *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision}
}

func (c contest) isInHistory(m model) bool {
	got, exists := c.history[m.Revision()]
	want := m.Query(&etcdpb.Query{Page: allKeysAt(0)}).Op.ResponseRange.Kvs
	return exists && slices.EqualFunc(got, want, func(a, b *etcdpb.KeyValue) bool { return proto.Equal(a, b) })
}

// readHistory returns a move that fills the history, all of which the other moves must explain.
func (c contest) readHistory() *move {
	last := c.Model.Revision()
	read := func(ctx context.Context) string {
		for {
			keys := &etcdpb.RangeResponse{}
			if err := c.Ports[0].Call(ctx, etcdtest.Range, allKeysAt(last+1), keys); err != nil {
				return fmt.Sprintf("the revisions after %d end at %d (%v)", c.Model.Revision(), last, err)
			}
			last++
			c.history[last] = keys.Kvs
		}
	}
	return &move{Send: read, Steps: []func(model) []model{func(m model) []model { return dialog.If(m.Revision() == last, m) }}}
}

// lockAndUnlock returns a call of Lock or Campaign, which writes its key in one step and learns its
// fate in another, and the call that deletes the key again.
func (c contest) lockAndUnlock(method etcdtest.Method) []*move {
	name := c.lockName()
	lease := c.contenderLease()
	put := &etcdpb.PutRequest{Key: fmt.Appendf(nil, "%s/%x", name, lease), Lease: lease}
	touch := &etcdpb.PutRequest{Key: put.Key, IgnoreValue: true, IgnoreLease: true}
	locked := &etcdpb.LockResponse{}
	elected := &etcdpb.CampaignResponse{}
	lock := &call{method: method, request: &etcdpb.LockRequest{Name: name, Lease: lease}, response: locked}
	errGone := errSessionExpired
	if method == etcdtest.Campaign {
		put.Value = fmt.Append(nil, c.Rand.Uint32())
		lock.request = &etcdpb.CampaignRequest{Name: name, Lease: lease, Value: put.Value}
		lock.response = elected
		errGone = errNotLeader
	}
	write := func(m model, put *etcdpb.PutRequest) (model, error) {
		after := m.Clone()
		_, err := lockCall(method, lock.request, &etcdpb.RequestOp{RequestPut: put}, nil).predict(after)
		return after, err
	}
	join := func(m model) []model {
		written := put
		if method == etcdtest.Lock && m.Key(put.Key) != nil {
			written = touch
		}
		after, err := write(m, written)
		return dialog.If(errors.Is(lock.err, err) || err == nil && errors.Is(lock.err, errGone), after)
	}
	win := func(m model) []model {
		own := m.Key(put.Key)
		if lock.err != nil || own == nil || own != holder(m, name) {
			return dialog.If(lock.err != nil && (own == nil || !errors.Is(lock.err, errGone)), m)
		}
		// If another call has written the key since, this one writes it again.
		rewritten, _ := write(m, touch)
		leader := &etcdpb.LeaderKey{Name: name, Key: own.Key, Rev: own.CreateRevision, Lease: lease}
		return slices.DeleteFunc(append(dialog.If(own.Version > 1, rewritten), m), func(after model) bool {
			isLocked := bytes.Equal(locked.Key, own.Key) && locked.Header.GetRevision() == after.Revision()
			return !isLocked && !proto.Equal(elected.Leader, leader)
		})
	}
	return []*move{c.moveInSteps(lock, join, win), c.move(unlockOf(put.Key))}
}
