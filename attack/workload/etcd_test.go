package workload

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// modelEtcd serves etcd's API from a model, with one of a few bugs. It also records the history.
type modelEtcd struct {
	bug   string
	began time.Time

	mu      sync.Mutex
	model   *etcdmodel.Model
	leases  int64
	entries []Entry
}

var etcdErrors = map[etcdpb.Failure]string{
	etcdpb.Failure_KEY_NOT_FOUND:   "etcdserver: key not found",
	etcdpb.Failure_DUPLICATE_KEY:   "etcdserver: duplicate key given in txn request",
	etcdpb.Failure_LEASE_NOT_FOUND: "etcdserver: requested lease not found",
	etcdpb.Failure_COMPACTED:       "etcdserver: mvcc: required revision has been compacted",
	etcdpb.Failure_FUTURE_REVISION: "etcdserver: mvcc: required revision is a future revision",
}

func (s *modelEtcd) apply(c *etcdpb.Command) *etcdpb.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()
	speed := time.Duration(1)
	if s.bug == "expires early" {
		speed = 20
	}
	s.model.Advance(speed*time.Since(s.began), 100)
	if c.Grant != nil {
		s.leases++
		c.Grant.ID = s.leases
	}
	return proto.CloneOf(s.model.Apply(c))
}

func (s *modelEtcd) Invoke(_ context.Context, _ string, request, response any, _ ...grpc.CallOption) error {
	var c etcdpb.Command
	switch request := request.(type) {
	case *etcdpb.RangeRequest:
		c.Op = &etcdpb.RequestOp{RequestRange: request}
	case *etcdpb.PutRequest:
		c.Op = &etcdpb.RequestOp{RequestPut: request}
	case *etcdpb.TxnRequest:
		c.Op = &etcdpb.RequestOp{RequestTxn: request}
	case *etcdpb.CompactionRequest:
		c.Compact = request
	case *etcdpb.LeaseGrantRequest:
		c.Grant = request
	}
	if s.bug == "reads compacted revisions" && c.Compact != nil && c.Compact.Revision != rpc.FutureRevision {
		return nil
	}
	reply := s.apply(&c)
	if first := c.Op.GetRequestTxn().GetSuccess(); s.bug == "applies half of a transaction" && reply.Failure != etcdpb.Failure_SUCCESS && len(first) > 0 {
		s.apply(&etcdpb.Command{Op: first[0]})
	}
	if s.bug == "invents an error" && c.Op.GetRequestRange() != nil && reply.Revision%50 == 0 {
		reply.Failure = etcdpb.Failure_KEY_NOT_FOUND
	}
	switch {
	case reply.Failure != etcdpb.Failure_SUCCESS:
		return errors.New(cmp.Or(etcdErrors[reply.Failure], reply.Failure.String()))
	case c.Grant != nil:
		proto.Merge(response.(proto.Message), reply.Leases[0])
	case c.Op != nil:
		etcdcheck.Header(reply.Op).Revision = reply.Revision
		if s.bug == "reads stale data" && c.Op.RequestRange != nil && reply.Revision%50 == 0 {
			etcdcheck.Header(reply.Op).Revision--
		}
		for _, part := range []proto.Message{reply.Op.ResponseRange, reply.Op.ResponsePut, reply.Op.ResponseTxn} {
			if part.ProtoReflect().IsValid() {
				proto.Merge(response.(proto.Message), part)
			}
		}
	}
	return nil
}

func (s *modelEtcd) NewStream(ctx context.Context, _ *grpc.StreamDesc, _ string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	return &modelStream{server: s, ctx: ctx}, nil
}

// modelStream has one renewal or one watch.
type modelStream struct {
	grpc.ClientStream
	server *modelEtcd
	ctx    context.Context
	lease  int64
	watch  *etcdpb.WatchCreateRequest
	// next is 0 until the watch has been created.
	next int64
}

func (s *modelStream) Context() context.Context { return s.ctx }

func (s *modelStream) SendMsg(m any) error {
	if renewal, ok := m.(*etcdpb.LeaseRequest); ok {
		s.lease = renewal.ID
	} else if create := m.(*etcdpb.WatchRequest).CreateRequest; create != nil {
		s.watch = create
	}
	return nil
}

func (s *modelStream) RecvMsg(m any) error {
	if s.watch == nil {
		proto.Merge(m.(proto.Message), s.server.apply(&etcdpb.Command{Renew: []uint64{uint64(s.lease)}}).Leases[0])
		return nil
	}
	for !s.poll(m.(*etcdpb.WatchResponse)) {
		if !sleep.For(s.ctx, 10*time.Millisecond) {
			return s.ctx.Err()
		}
	}
	return nil
}

func (s *modelStream) poll(r *etcdpb.WatchResponse) (ready bool) {
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	m := s.server.model
	r.Header = &etcdpb.ResponseHeader{Revision: m.Revision()}
	switch {
	case s.next == 0:
		if r.Created, s.next = true, s.watch.StartRevision; s.next == 0 {
			s.next = m.Revision() + 1
		}
	case s.next < m.FirstWatchable():
		r.Canceled, r.CompactRevision = true, m.FirstWatchable()
	default:
		r.Events = slices.DeleteFunc(m.Events(s.watch, s.next, m.Revision()), func(e *etcdpb.Event) bool {
			return s.server.bug == "compacts deletions" && e.Type == etcdpb.Event_DELETE && e.Kv.ModRevision == m.FirstWatchable()
		})
		if s.server.bug != "repeats events" || m.Revision()%100 != 0 {
			s.next = max(s.next, m.Revision()+1)
		}
		return len(r.Events) > 0
	}
	return true
}

// modelSession is a client of a modelEtcd, which has two nodes.
type modelSession struct {
	Session
	server *modelEtcd
	number int
	random *rand.Rand
	final  bool
}

func (s *modelSession) Client() int      { return s.number }
func (s *modelSession) Node() int        { return 1 + (s.number-1)%2 }
func (s *modelSession) Rand() *rand.Rand { return s.random }

func (s *modelSession) Do(ctx context.Context, op driver.Op) Entry {
	response, err := op.Custom.(rpc.Request).Perform(ctx, s.server)
	e := s.Note(op, func() driver.Result { return driver.Result{Custom: response} })
	if err != nil {
		e.Outcome, e.Result, e.Error = history.Failed, driver.Result{}, err.Error()
		s.server.entries[e.ID-1] = e
	}
	return e
}

func (s *modelSession) Spoil(ctx context.Context, op driver.Op) (Entry, bool) {
	id := s.Do(ctx, op).ID
	e := &s.server.entries[id-1]
	e.Invalid = true
	e.Result = driver.Result{}
	return *e, true
}

func (s *modelSession) Note(op driver.Op, perform func() driver.Result) Entry {
	id := len(s.server.entries) + 1
	s.server.entries = append(s.server.entries, Entry{
		ID: id, Client: s.number, Node: s.Node(), Op: op, Outcome: history.OK, Result: perform(), Call: int64(2 * id), Return: int64(2*id + 1), Final: s.final,
	})
	return s.server.entries[id-1]
}

func TestTheWorkloadEtcdFindsEachBugAndPassesTheModel(t *testing.T) {
	for bug, want := range map[string]string{
		"":                   "",
		"expires early":      "etcd/lease/ended-early",
		"compacts deletions": "etcd/watch/missed-deletion",
		"repeats events":     "etcd/watch/went-back",
		"reads stale data":   "etcd/revision/stale-read",

		"applies half of a transaction": "etcd/history/failed-write-seen",
		"reads compacted revisions":     "refusal/accepted",
		"invents an error":              "etcd/history/wrong-error",
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &modelEtcd{bug: bug, began: time.Now(), model: etcdmodel.New(0)}
			w, err := New(Options{Name: Etcd})
			require.NoError(t, err)
			var sessions []*modelSession
			for number := 1; number <= 4; number++ {
				sessions = append(sessions, &modelSession{server: server, number: number, random: rand.New(rand.NewPCG(1, uint64(number)))})
			}
			for i := range 6000 {
				w.Step(t.Context(), sessions[i%len(sessions)])
				time.Sleep(10*time.Millisecond + time.Microsecond)
			}
			for _, s := range sessions {
				s.final = true
				require.NoError(t, w.Final(t.Context(), s))
			}
			checked := w.Check(t.Context(), &Run{Entries: server.entries, Nodes: 2, Clients: len(sessions)})
			v := verdict.Judge(checked.Case)
			if bug == "" {
				require.Equal(t, verdict.Pass, v.Outcome, v.Reasons)
				require.Positive(t, v.Evidence.Count("etcd leases expired"))
				require.Greater(t, v.Evidence.Count("etcd errors checked"), int64(50))
				return
			}
			require.NotEmpty(t, v.Violations, bug)
			require.Equal(t, want, v.Violations[0].Fingerprint, v.Violations[0].Message)
		})
	}
}

// A keeper is often stuck in a call on its lease just after its node has been cut off.
func TestAKeeperThatWasHeldUpKeepsItsStandingWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &modelEtcd{began: time.Now(), model: etcdmodel.New(0)}
		session := &modelSession{server: server, number: 1, random: rand.New(rand.NewPCG(1, 1))}
		w := newEtcd(Options{Name: Etcd, Keys: 1}).(*etcdWorkload)
		w.Step(t.Context(), session)
		k := w.keeperOf(session)
		k.keepStanding(t.Context())
		defer func() { k.standing.stream.close() }()
		first := k.standing

		w.Write(t.Context(), session, "")
		time.Sleep(2 * watchLife)
		k.keepStanding(t.Context())
		require.Equal(t, 1, first.events)
		require.Same(t, first, k.standing, "the event may have arrived long ago")

		w.Write(t.Context(), session, "")
		time.Sleep(keeperPause)
		k.keepStanding(t.Context())
		require.NotSame(t, first, k.standing, "a watch that keeps up is replaced")
	})
}
