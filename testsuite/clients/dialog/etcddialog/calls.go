package etcddialog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// LastingTTL is a TTL in seconds that no run reaches.
const LastingTTL = 1_000_000

// overlap says when a call may run beside others.
type overlap int

const (
	never overlap = iota
	// inContests is for calls with effects that take no revision, whose order needs a search.
	inContests
	always
)

// callKind is a method whose calls end by themselves.
type callKind struct {
	method  etcdtest.Method
	weight  int
	overlap overlap
	// draw returns a call. If it is nil, the generator of the model draws the request.
	draw func() *call
}

func (d *Dialog) callKinds() []callKind {
	return []callKind{
		{etcdtest.Range, 10, always, nil},
		{etcdtest.RangeStream, 4, always, d.rangeStream},
		{etcdtest.Put, 14, always, nil},
		{etcdtest.DeleteRange, 3, always, nil},
		{etcdtest.Txn, 16, always, nil},
		{etcdtest.KeepAlive, 2, always, d.keepAlive},
		{etcdtest.TimeToLive, 2, always, nil},
		{etcdtest.Leader, 2, always, d.leader},
		{etcdtest.Compact, 2, never, nil},
		{etcdtest.Grant, 4, inContests, nil},
		{etcdtest.Revoke, 1, inContests, nil},
		{etcdtest.Leases, 1, inContests, nil},
		{etcdtest.Unlock, 2, inContests, d.unlock},
		{etcdtest.Proclaim, 4, inContests, d.proclaim},
		{etcdtest.Resign, 2, inContests, d.resign},
		{etcdtest.Snapshot, 1, never, d.snapshot},
		{etcdtest.Status, 1, never, d.status},
		{etcdtest.Alarm, 1, never, d.alarm},
		{etcdtest.MemberList, 1, never, d.memberList},
		{etcdtest.Defragment, 1, never, func() *call { return headerOnly(etcdtest.Defragment, &etcdpb.Empty{}, &etcdpb.HeaderResponse{}) }},
	}
}

// draw returns a call of a kind.
func (d *Dialog) draw(kind callKind) *call {
	return dialog.AtTheEdge(d.Session, func() (*call, []dialog.Need) {
		c := d.drawBesideBallast(kind)
		return c, c.demand(d.Model).Needs
	})
}

// drawBesideBallast returns a call of a kind that leaves the ballast alone.
func (d *Dialog) drawBesideBallast(kind callKind) *call {
	for {
		var c *call
		if kind.draw != nil {
			c = kind.draw()
		} else {
			c = d.callOf(d.request(kind.method))
		}
		if d.Ballast == nil {
			return c
		}
		after := d.Model.Clone()
		if _, err := c.predict(after); err != nil || after.Key(d.Ballast) == d.Model.Key(d.Ballast) {
			return c
		}
	}
}

// request draws a request for one of the methods that the model executes.
func (d *Dialog) request(method etcdtest.Method) Request {
	g := d.generator()
	write := func(op *etcdpb.RequestOp) Request { return Request{Command: &etcdpb.Command{Op: op}} }
	switch method {
	case etcdtest.Put:
		put := g.Put()
		if d.Ballast == nil && d.OneIn(10) {
			put.Key = []byte(compactorKey)
		}
		return write(&etcdpb.RequestOp{RequestPut: put})
	case etcdtest.DeleteRange:
		return write(&etcdpb.RequestOp{RequestDeleteRange: g.Delete()})
	case etcdtest.Txn:
		return write(&etcdpb.RequestOp{RequestTxn: g.Txn(2, !d.OneIn(4))})
	case etcdtest.Compact:
		return Request{Command: g.Compact()}
	case etcdtest.Grant:
		return Request{Command: g.Grant()}
	case etcdtest.Revoke:
		return Request{Command: &etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: g.Lease()}}}
	case etcdtest.TimeToLive:
		return Request{Query: &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: g.Lease(), Keys: d.OneIn(2)}}}
	case etcdtest.Leases:
		return Request{Query: &etcdpb.Query{Leases: true}}
	}
	return Request{Query: &etcdpb.Query{Page: g.Range()}}
}

// callOf returns the call for a request of the generator, which knows nothing of servers.
func (d *Dialog) callOf(r Request) *call {
	if compaction := r.Command.GetCompact(); compaction != nil {
		compaction.Physical = d.OneIn(2)
	}
	if r.Command.GetOp() != nil && d.OneIn(10) {
		d.enlarge(r.Command.Op)
	}
	c := newCall(r)
	if grant := r.Command.GetGrant(); grant != nil {
		grant.TTL = max(grant.TTL, LastingTTL+d.Rand.Int64N(1000))
		if d.OneIn(4) { // The server chooses the ID.
			c.request = &etcdpb.LeaseGrantRequest{TTL: grant.TTL}
			grant.ID = d.Rand.Int64() | 1
			c.checkAndClearVariableFields = func() error {
				grant.ID = c.response.(*etcdpb.LeaseResponse).ID
				return nil
			}
		}
	}
	if c.method == etcdtest.TimeToLive {
		c.checkAndClearVariableFields = func() error {
			if l := c.response.(*etcdpb.LeaseResponse); l.GrantedTTL != 0 && (l.TTL > l.GrantedTTL || l.TTL < l.GrantedTTL-LastingTTL/100) {
				return errors.New("the lease must have nearly all of its time")
			}
			return nil
		}
	}
	return c
}

// enlarge gives one of the puts in an operation a large value, if there is any.
func (d *Dialog) enlarge(op *etcdpb.RequestOp) {
	for _, m := range fields.Messages(op) {
		if put, isPut := m.Interface().(*etcdpb.PutRequest); isPut && !put.IgnoreValue {
			put.Value = bytes.Repeat([]byte{byte(d.Rand.Uint32())}, dialog.Pick(d.Session, 700, 3000, 3000, smallRequest+1000))
			return
		}
	}
}

// receiveAll passes each response of a stream to add.
func receiveAll[M any, P interface {
	*M
	proto.Message
}](ctx context.Context, port etcdtest.Client, m etcdtest.Method, requests []proto.Message, add func(P)) error {
	next, err := port.Open(ctx, m, requests...)
	for err == nil {
		resp := P(new(M))
		if err = next(resp); err == nil {
			add(resp)
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}

// rangeStream reads a range in parts, which must add up to the response of Range.
func (d *Dialog) rangeStream() *call {
	r := d.request(etcdtest.Range)
	// etcd has neither sorts nor filters in this method.
	req := r.Query.Page
	req.SortOrder = etcdpb.RangeRequest_NONE
	req.SortTarget = etcdpb.RangeRequest_KEY
	req.MinModRevision = 0
	req.MaxModRevision = 0
	req.MinCreateRevision = 0
	req.MaxCreateRevision = 0
	c := newCall(r)
	c.method = etcdtest.RangeStream
	c.send = func(ctx context.Context, port etcdtest.Client) error {
		return receiveAll(ctx, port, c.method, []proto.Message{req}, func(part *etcdpb.RangeStreamResponse) { proto.Merge(c.response, part.RangeResponse) })
	}
	return c
}

// keepAlive sends many renewals on one stream without waiting. Each must get its own response.
func (d *Dialog) keepAlive() *call {
	all := &etcdpb.Command{}
	var requests []proto.Message
	renewals := dialog.Pick(d.Session, 1, 3, 20)
	if d.focus.lease != 0 { // Each would be a step of its own.
		renewals = 1
	}
	for range renewals {
		id := uint64(d.generator().Lease())
		all.Renew = append(all.Renew, id)
		requests = append(requests, &etcdpb.LeaseRequest{ID: int64(id)})
	}
	got := &etcdpb.LeaseLeasesResponse{}
	c := &call{method: etcdtest.KeepAlive, request: requests[0], response: got, demand: Request{Command: all}.demand}
	var renewed []string
	c.send = func(ctx context.Context, port etcdtest.Client) error {
		return receiveAll(ctx, port, c.method, requests, func(l *etcdpb.LeaseResponse) {
			got.Header = l.Header
			renewed = append(renewed, fmt.Sprint(l.ID, l.TTL))
		})
	}
	c.predict = func(m *etcdmodel.Model) (proto.Message, error) {
		var want []string
		for _, l := range m.Apply(all).Leases {
			want = append(want, fmt.Sprint(l.ID, l.TTL))
		}
		if c.err == nil && renewed != nil && !slices.Equal(renewed, want) {
			return nil, fmt.Errorf("the IDs and TTLs %q in place of %q", want, renewed)
		}
		return &etcdpb.LeaseLeasesResponse{Header: headerOf(m)}, nil
	}
	return c
}

func headerOf(m *etcdmodel.Model) *etcdpb.ResponseHeader {
	return &etcdpb.ResponseHeader{Revision: m.Revision()}
}

// headerOnly returns a call that changes nothing, and that any user may make. The model predicts
// only the header, and what want has.
func headerOnly(method etcdtest.Method, request, want proto.Message) *call {
	return &call{
		method: method, request: request, response: want.ProtoReflect().New().Interface(),
		demand: func(*etcdmodel.Model) dialog.Demand { return dialog.Demand{} },
		predict: func(m *etcdmodel.Model) (proto.Message, error) {
			header := want.ProtoReflect().Mutable(want.ProtoReflect().Descriptor().Fields().ByName("header")).Message().Interface()
			proto.Merge(header, headerOf(m))
			return want, nil
		},
	}
}

// alarmed reports whether the keyspace has no space for any put.
func (d *Dialog) alarmed() bool { return !d.Condition.HasRoom(dialog.SmallGrowth) }

func (d *Dialog) status() *call {
	c := headerOnly(etcdtest.Status, &etcdpb.Empty{}, &etcdpb.StatusResponse{})
	var size int64
	for _, r := range d.Model.Records(0) {
		size += int64(len(r.Kv.GetKey()) + len(r.Kv.GetValue()))
	}
	c.checkAndClearVariableFields = func() error {
		s := c.response.(*etcdpb.StatusResponse)
		switch {
		case strings.Contains(strings.Join(s.Errors, " "), "NOSPACE") != d.alarmed():
			return fmt.Errorf("the alarm must be %t", d.alarmed())
		case s.Leader == 0 || s.RaftTerm == 0 || s.RaftIndex == 0 || s.RaftAppliedIndex == 0 || s.Version == "" || s.StorageVersion == "":
			return errors.New("the status is incomplete")
		case min(s.DbSize, s.DbSizeInUse) < size || d.Ballast != nil && s.DbSizeQuota == 0:
			return fmt.Errorf("the keys and values have %d bytes, and the ballast for a quota is %q", size, d.Ballast)
		}
		c.response = &etcdpb.StatusResponse{Header: s.Header}
		return nil
	}
	return c
}

func (d *Dialog) alarm() *call {
	req := &etcdpb.AlarmRequest{Action: dialog.Pick(d.Session, etcdpb.AlarmRequest_GET, etcdpb.AlarmRequest_GET, etcdpb.AlarmRequest_DEACTIVATE)}
	want := &etcdpb.AlarmResponse{}
	if d.alarmed() && req.Action == etcdpb.AlarmRequest_GET {
		want.Alarms = []*etcdpb.AlarmMember{{Alarm: etcdpb.AlarmMember_NOSPACE}}
	}
	c := headerOnly(etcdtest.Alarm, req, want)
	c.checkAndClearVariableFields = func() error {
		got := c.response.(*etcdpb.AlarmResponse)
		for _, a := range got.Alarms {
			a.MemberID -= got.Header.MemberId
		}
		return nil
	}
	return c
}

func (d *Dialog) memberList() *call {
	req := fields.Fill(&etcdpb.MemberListRequest{}, d.Rand, nil)
	c := headerOnly(etcdtest.MemberList, req, &etcdpb.MemberListResponse{})
	c.checkAndClearVariableFields = func() error {
		list := c.response.(*etcdpb.MemberListResponse)
		responder := func(m *etcdpb.Member) bool { return m.ID == list.Header.MemberId }
		incomplete := func(m *etcdpb.Member) bool { return m.Name == "" || len(m.ClientURLs) == 0 }
		if len(list.Members) != len(d.Ports) || !slices.ContainsFunc(list.Members, responder) || slices.ContainsFunc(list.Members, incomplete) {
			return fmt.Errorf("the keyspace has %d servers", len(d.Ports))
		}
		list.Members = nil
		list.Header.Revision = d.Model.Revision() // etcd reports no revision here.
		return nil
	}
	return c
}

// snapshot saves a snapshot file, which must have the contents of the model.
func (d *Dialog) snapshot() *call {
	c := headerOnly(etcdtest.Snapshot, &etcdpb.Empty{}, &etcdpb.SnapshotResponse{})
	c.demand = Request{Query: &etcdpb.Query{Leases: true}}.demand
	var file []byte
	// sizes has the size of the file according to each part.
	var sizes []int
	c.send = func(ctx context.Context, port etcdtest.Client) error {
		return receiveAll(ctx, port, c.method, []proto.Message{c.request}, func(part *etcdpb.SnapshotResponse) {
			file = append(file, part.Blob...)
			sizes = append(sizes, len(file)+int(part.RemainingBytes))
			d.Checked(name(c.method), part)
		})
	}
	c.response = &etcdpb.SnapshotResponse{Header: &etcdpb.ResponseHeader{ClusterId: 1, MemberId: 1, RaftTerm: 1, Revision: d.Model.Revision()}}
	c.checkAndClearVariableFields = func() error {
		const checksum = 32 // It follows in a part of its own, and does not count.
		if slices.ContainsFunc(sizes, func(size int) bool { return size != len(file) && size != len(file)-checksum }) {
			return fmt.Errorf("the parts announce %v bytes, but the file has %d", sizes, len(file))
		}
		records, err := etcdtest.ReadSnapshot(file)
		return cmp.Or(err, SameContents(records, SnapshotOf(d.Model)))
	}
	return c
}

// SnapshotOf returns the records that a snapshot file of a model has.
func SnapshotOf(m *etcdmodel.Model) []*etcdpb.Record {
	records := m.Records(m.Revision())
	for _, e := range m.Events(watchOfAll(0).CreateRequest, m.Revision(), m.Revision()) {
		if e.Type == etcdpb.Event_DELETE {
			records = append(records, &etcdpb.Record{Deleted: e.Kv})
		}
	}
	return records
}

// SameContents returns an error unless two lists have the same records, in any order.
func SameContents(got, want []*etcdpb.Record) error {
	lacking := func(list, others []*etcdpb.Record) []*etcdpb.Record {
		return slices.DeleteFunc(slices.Clone(others), func(r *etcdpb.Record) bool {
			return slices.ContainsFunc(list, func(other *etcdpb.Record) bool { return proto.Equal(r, other) })
		})
	}
	if missing, surplus := lacking(got, want), lacking(want, got); len(missing)+len(surplus) > 0 || len(got) != len(want) {
		return fmt.Errorf("the file has %d records in place of %d: it lacks %.300v, and has the surplus %.300v", len(got), len(want), missing, surplus)
	}
	return nil
}

// requireEnd returns an error unless a stream has ended in a way that lets its client start again.
func requireEnd(f follower) error {
	if err := f.ended(); status.Code(err) != codes.Unavailable && err != io.EOF {
		return fmt.Errorf("the keyspace has been replaced, but a %T at server %d has not ended as unavailable (%v)", f, f.port()+1, err)
	}
	return nil
}
