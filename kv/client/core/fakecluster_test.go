package core

import (
	"bytes"
	"fmt"

	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// fakeSession mirrors the rules of kv/machine for one session.
type fakeSession struct {
	floor uint64
	saved map[uint64]*kvpb.Response
}

type fakeValue struct {
	data    []byte
	version uint64
}

// fakeCluster is a model of the servers: one log applied at once, and all the ways to lose a
// response.
type fakeCluster struct {
	*links
	leader   int // -1 while there is none
	index    uint64
	window   uint64
	sessions map[uint64]*fakeSession
	data     map[string]fakeValue
	// applied counts, by the tag in each write's key, how often it changed something. items does so
	// for each operation of a write.
	applied, items map[string]int
	// lastDelete is the index of the last delete. at finds the partition of a key in a transaction.
	lastDelete uint64
	at         func(key []byte) *fakeCluster
}

func newFakeCluster(l *links, window uint64) *fakeCluster {
	return &fakeCluster{
		links: l, leader: -1, window: window,
		sessions: map[uint64]*fakeSession{}, data: map[string]fakeValue{}, applied: map[string]int{}, items: map[string]int{},
	}
}

func (f *fakeCluster) reply(ep int, req *kvpb.Request, resp *kvpb.Response) {
	resp.Id, resp.Node = req.Id, uint64(ep)+1
	f.answers = append(f.answers, flight{ep: ep, resp: resp})
}

// receive handles a request. harsh adds rejections, losses and unknown outcomes.
func (f *fakeCluster) receive(fl flight, harsh bool) {
	// A follower read needs a leader, at any node.
	elsewhere := fl.req.Kind == kvpb.RequestKind_READ && (fl.req.Stale || fl.req.Follower && f.leader >= 0)
	if f.leader != fl.ep && !elsewhere {
		resp := &kvpb.Response{Code: kvpb.Code_NOT_LEADER}
		hint := f.leader
		if harsh && rapid.Bool().Draw(f.t, "wrongHint") {
			hint = rapid.IntRange(-1, len(f.up)-1).Draw(f.t, "hint")
		}
		if hint >= 0 {
			resp.LeaderNode, resp.LeaderAddress = uint64(hint)+1, fmt.Sprintf("addr%d", hint)
		}
		f.reply(fl.ep, fl.req, resp)
		return
	}
	if !harsh {
		f.reply(fl.ep, fl.req, f.execute(fl.req))
		return
	}
	switch rapid.IntRange(0, 9).Draw(f.t, "fate") {
	case 0:
		f.reply(fl.ep, fl.req, &kvpb.Response{Code: kvpb.Code_OVERLOADED})
	case 1:
		f.reply(fl.ep, fl.req, &kvpb.Response{Code: kvpb.Code_UNAVAILABLE})
	case 2: // nobody hears of it again, but the log may take it
		f.proposed = append(f.proposed, fl)
	case 3: // executed, the response is lost
		f.execute(fl.req)
	case 4:
		if fl.req.Kind != kvpb.RequestKind_READ {
			f.proposed = append(f.proposed, fl)
		}
		f.reply(fl.ep, fl.req, &kvpb.Response{Code: kvpb.Code_OUTCOME_UNKNOWN})
	default:
		f.reply(fl.ep, fl.req, f.execute(fl.req))
	}
}

// execute is the state machine.
func (f *fakeCluster) execute(req *kvpb.Request) *kvpb.Response {
	if req.Kind == kvpb.RequestKind_READ {
		resp := &kvpb.Response{Code: kvpb.Code_OK, Index: f.index, Erased: max(f.lastDelete, 1)}
		for _, op := range req.Ops {
			v, ok := f.data[string(op.Key)]
			resp.Results = append(resp.Results, &kvpb.OpResult{Found: ok, Version: v.version, Value: v.data})
		}
		return resp
	}
	f.index++
	if req.Kind == kvpb.RequestKind_OPEN_SESSION {
		f.sessions[f.index] = &fakeSession{saved: map[uint64]*kvpb.Response{}}
		return &kvpb.Response{Code: kvpb.Code_OK, Session: f.index, Index: f.index}
	}
	s := f.sessions[req.Session]
	if req.Session != 0 && s == nil {
		return &kvpb.Response{Code: kvpb.Code_SESSION_UNKNOWN}
	}
	if s != nil {
		s.floor = max(s.floor, req.Acked)
	}
	switch {
	case req.Kind == kvpb.RequestKind_KEEP_ALIVE:
		return &kvpb.Response{Code: kvpb.Code_OK, Index: f.index}
	case s == nil:
		return f.write(req)
	case s.saved[req.Seq] != nil && req.Seq > s.floor:
		r := s.saved[req.Seq]
		return &kvpb.Response{Code: r.Code, Index: r.Index, Results: r.Results, Duplicate: true}
	case req.Seq <= s.floor:
		return &kvpb.Response{Code: kvpb.Code_SEQUENCE_TOO_OLD}
	case req.Seq > s.floor+f.window:
		return &kvpb.Response{Code: kvpb.Code_WINDOW_FULL}
	}
	resp := f.write(req)
	s.saved[req.Seq] = resp
	return &kvpb.Response{Code: resp.Code, Index: resp.Index, Results: resp.Results}
}

func (f *fakeCluster) holds(op *kvpb.Op) bool {
	v, found := f.data[string(op.Key)]
	switch op.Cond {
	case kvpb.Condition_ABSENT:
		return !found
	case kvpb.Condition_VERSION_IS:
		return found && v.version == op.CondVersion
	case kvpb.Condition_VALUE_IS:
		return found && bytes.Equal(v.data, op.CondValue)
	}
	return true
}

// partOf is the partition of an operation, whose log gets an entry if it is another one.
func (f *fakeCluster) partOf(req *kvpb.Request, op *kvpb.Op) *fakeCluster {
	if req.Kind != kvpb.RequestKind_TXN {
		return f
	}
	p := f.at(op.Key)
	if p != f {
		p.index++
	}
	return p
}

func (f *fakeCluster) write(req *kvpb.Request) *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_OK, Index: f.index}
	for _, op := range req.Ops {
		if !f.partOf(req, op).holds(op) {
			resp.Code = kvpb.Code_CONDITION_FAILED
		}
	}
	for _, op := range req.Ops {
		p := f.partOf(req, op)
		v, found := p.data[string(op.Key)]
		r := &kvpb.OpResult{Found: found}
		resp.Results = append(resp.Results, r)
		if resp.Code == kvpb.Code_CONDITION_FAILED || op.Kind == kvpb.OpKind_GET {
			r.Version, r.Value = v.version, v.data
			continue
		}
		r.Applied, r.Version = true, p.index
		p.items[itemTag(op)]++
		if op.Kind == kvpb.OpKind_ERASE {
			delete(p.data, string(op.Key))
			p.lastDelete = p.index
		} else {
			p.data[string(op.Key)] = fakeValue{data: op.Value, version: p.index}
		}
	}
	if resp.Code == kvpb.Code_OK {
		f.applied[tagOf(req)]++
	}
	return resp
}

// tagOf finds the operation of a write: deletes have unique keys, the others unique values.
func tagOf(req *kvpb.Request) string { return itemTag(req.Ops[0]) }

func itemTag(op *kvpb.Op) string {
	if op.Kind == kvpb.OpKind_ERASE {
		return string(op.Key)
	}
	return string(op.Value)
}

func (*fakeCluster) logs(req *kvpb.Request) bool { return req.Kind != kvpb.RequestKind_READ }

func (*fakeCluster) completedWhenAcked(number, string) bool { return true }
