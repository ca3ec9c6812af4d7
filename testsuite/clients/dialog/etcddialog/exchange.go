package etcddialog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// call is a call that ends by itself.
type call struct {
	method  etcdtest.Method
	request proto.Message
	// send makes the call. If it is nil, the call is unary.
	send func(context.Context, etcdtest.Client) error
	// predict executes the call in a model, and returns its response, without what depends on the
	// server or on the time, or else its error.
	predict func(*etcdmodel.Model) (proto.Message, error)
	// demand is called with the model before the call.
	demand func(*etcdmodel.Model) dialog.Demand
	// checkAndClearVariableFields handles fields of the response that WithoutVariables leaves. It
	// may be nil.
	checkAndClearVariableFields func() error

	response proto.Message
	err      error
}

// newCall returns the call that stands for a request of the model.
func newCall(r Request) *call {
	c := &call{demand: r.demand}
	c.method, c.request, c.response = r.Call()
	c.predict = func(m *etcdmodel.Model) (proto.Message, error) {
		reply := r.Execute(m)
		return r.Response(reply), failures[reply.Failure]
	}
	return c
}

func outcomeOf(err error) dialog.Outcome {
	switch textOf(err) {
	case denied:
		return dialog.Denied
	case NoSpace:
		return dialog.NoSpace
	case NoLeader, Overloaded:
		return dialog.Failed
	}
	return dialog.Served
}

// exchange makes calls at one instant, and requires that some order explains all results.
func (d *Dialog) exchange(ctx context.Context, calls ...*call) {
	d.sendAll(ctx, calls)
	d.explainAll(calls, 0)
}

func (d *Dialog) sendAll(ctx context.Context, calls []*call) {
	var calling sync.WaitGroup
	for _, c := range calls {
		_, port := d.anyPort(c.method)
		calling.Go(func() { d.send(ctx, c, port) })
	}
	calling.Wait()
	if ctx.Err() != nil {
		d.End()
	}
}

func (d *Dialog) send(ctx context.Context, c *call, port etcdtest.Client) {
	if d.Ended() {
		return
	}
	d.Call(ctx, name(c.method), func(ctx context.Context) {
		if c.send != nil {
			c.err = c.send(ctx, port)
		} else {
			c.err = port.Call(ctx, c.method, c.request, c.response)
		}
	})
	if c.err != nil {
		return
	}
	d.Checked(name(c.method), c.request, c.response)
	d.Note(name(c.method), true)
	if h, hasHeader := c.response.(interface{ GetHeader() *etcdpb.ResponseHeader }); hasHeader {
		if h := h.GetHeader(); h.GetClusterId() == 0 || h.GetMemberId() == 0 || h.GetRaftTerm() == 0 {
			d.Violate("etcd/header", "%s {%v} returned the incomplete header {%v}", c.method.Name, c.request, h)
		}
	}
	if c.checkAndClearVariableFields != nil {
		if err := c.checkAndClearVariableFields(); err != nil {
			d.Violate("etcd/response", "%s {%v} returned {%v}: %v", c.method.Name, c.request, c.response, err)
		}
	}
}

// explainAll executes concurrent calls in the model. A write names its revision, so the order needs
// no search: the calls that fit a state and leave it unchanged come before the write that fits it.
// compacted is the revision of a compaction that ran beside the calls, or 0.
func (d *Dialog) explainAll(pending []*call, compacted int64) {
	for len(pending) > 0 && !d.Ended() {
		var (
			write   *call
			next    *etcdmodel.Model
			problem error
		)
		pending = slices.DeleteFunc(pending, func(c *call) bool {
			after, err := d.explain(c, d.Model)
			if err != nil && compacted != 0 && compacted <= d.Model.Revision() && c.err != nil {
				later := d.Model.Clone()
				later.Apply(&etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: compacted}})
				// A range in parts cannot begin again, as one without a revision does.
				wasOvertaken := c.method == etcdtest.RangeStream && errors.Is(c.err, failures[etcdpb.Failure_COMPACTED])
				if _, err := d.explain(c, later); err == nil || wasOvertaken {
					return true
				}
			}
			switch {
			case err != nil:
				problem = errors.Join(problem, fmt.Errorf("%s {%.1000v} returned {%.1000v} (%v), but %w", c.method.Name, c.request, c.response, c.err, err))
			case after.Revision() != d.Model.Revision():
				write = c
				next = after
			default:
				d.accept(c, after)
				return true
			}
			return false
		})
		switch {
		case write != nil:
			d.accept(write, next)
			pending = slices.DeleteFunc(pending, func(c *call) bool { return c == write })
		case problem != nil:
			d.Violate("etcd/response", "at revision %d, %.4000v", d.Model.Revision(), problem)
		}
	}
}

func (d *Dialog) accept(c *call, after *etcdmodel.Model) {
	d.Logf("%s {%v} returned {%v} (%v)", c.method.Name, c.request, c.response, c.err)
	if c.err != nil {
		d.Checked(name(c.method))
	}
	d.advance(after)
}

// explain returns the state after a call, or an error if the call cannot have had its result in the
// given state.
func (d *Dialog) explain(c *call, before *etcdmodel.Model) (after *etcdmodel.Model, _ error) {
	after = before.Clone()
	want, wantErr := c.predict(after)
	demand := d.demandOf(c, before)
	outcome := outcomeOf(c.err)
	if err := d.Condition.Judge(&demand, outcome, wantErr != nil); err != nil || outcome != dialog.Served {
		return before, err
	}
	switch {
	case !proto.Equal(status.Convert(c.err).Proto(), status.Convert(wantErr).Proto()):
		return nil, fmt.Errorf("the model has the error %v", wantErr)
	case c.err == nil && !proto.Equal(WithoutVariables(c.response), want):
		return nil, fmt.Errorf("the model has {%.1000v}", want)
	}
	return after, nil
}

// demandOf returns the demand of a call. A full disk rejects a put in any branch, and a quota only
// one that is executed.
func (d *Dialog) demandOf(c *call, m *etcdmodel.Model) dialog.Demand {
	demand := c.demand(m)
	demand.Grows = demand.MayGrow
	if _, isTxn := c.request.(*etcdpb.TxnRequest); isTxn && d.Ballast != nil {
		after := m.Clone()
		_, _ = c.predict(after) // An error leaves no events.
		puts := &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, Filters: []etcdpb.WatchCreateRequest_FilterType{etcdpb.WatchCreateRequest_NODELETE}}
		if len(after.Events(puts, m.Revision()+1, after.Revision())) == 0 {
			demand.Grows = dialog.NoGrowth
		}
	}
	return demand
}

// burst starts dozens of calls at one instant. In half of the bursts, a compaction follows one of
// the writes at once, and so overtakes reads and watches.
func (d *Dialog) burst(ctx context.Context) {
	kinds := slices.DeleteFunc(d.callKinds(), func(k callKind) bool { return k.overlap != always || d.Ballast != nil && k.method == etcdtest.Txn })
	calls := make([]*call, dialog.Pick(d.Session, 4, 12, 40))
	for i := range calls {
		calls[i] = d.draw(dialog.Pick(d.Session, kinds...))
	}
	compaction := &etcdpb.CompactionRequest{}
	if d.OneIn(2) && d.Condition.Permits(dialog.Prefix(dialog.Write, "")) {
		put := newCall(Request{Command: &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("a")}}}})
		put.send = func(ctx context.Context, port etcdtest.Client) error {
			if err := port.Call(ctx, put.method, put.request, put.response); err != nil {
				return err
			}
			compaction.Revision = put.response.(*etcdpb.PutResponse).GetHeader().GetRevision()
			return port.Call(ctx, etcdtest.Compact, compaction, &etcdpb.HeaderResponse{})
		}
		calls = append(calls, put)
	}
	d.sendAll(ctx, calls)
	d.Count("calls in bursts of dialogs", int64(len(calls)))
	d.explainAll(calls, compaction.Revision)
	if compaction.Revision != 0 {
		d.Model.Apply(&etcdpb.Command{Compact: compaction})
	}
}
