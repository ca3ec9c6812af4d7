package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Request says why the caller may not make a request, nil if it may. It is quick for users, who
// send most requests.
func (p *Permit) Request(req *kvpb.Request) error {
	switch {
	case p.Rights&(Data|Operate) == Data|Operate:
		return nil
	case p.Rights&Data != Data || !OnlyData(req.Kind):
		needs, err := Needs(req)
		if err == nil && needs&^p.Rights != 0 {
			err = fmt.Errorf("%s may not do this: use the certificate of %s", p.Who.Identity, Missing(needs, p.Rights))
		}
		return err
	case p.AllKeys():
		return nil
	}
	switch req.Kind {
	case kvpb.RequestKind_TABLE, kvpb.RequestKind_OPEN_SESSION, kvpb.RequestKind_CLOSE_SESSION, kvpb.RequestKind_KEEP_ALIVE:
		return nil
	case kvpb.RequestKind_READ, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN:
		return p.ops(req.Ops)
	case kvpb.RequestKind_SCAN:
		return p.Prefix(req.ScanPrefix)
	case kvpb.RequestKind_WATCH:
		return p.Watch(req.WatchKeys, req.ScanPrefix)
	case kvpb.RequestKind_SNAPSHOT_TAKE, kvpb.RequestKind_SNAPSHOT_CONFIRM, kvpb.RequestKind_SNAPSHOT_SCAN:
		if p.Prefix(nil) != nil { // a snapshot holds back the writes of everybody
			return fmt.Errorf("%s may not take snapshots, which needs the right to read all keys: use a scan", p.Who.Identity)
		}
		return nil
	case kvpb.RequestKind_RAISE_VERSIONS:
		return fmt.Errorf("%s may not raise versions, which requires permission to read and write all keys", p.Who.Identity)
	}
	return fmt.Errorf("this node has no rule for the keys of requests of kind %v", req.Kind)
}

func (p *Permit) ops(ops []*kvpb.Op) error {
	for _, op := range ops {
		needs, known := opRules[op.GetKind().Number()]
		switch {
		case !known:
			return fmt.Errorf("this node has no rule for operations of kind %v", op.Kind)
		case op.GetCond() != kvpb.Condition_NONE, op.GetLease() != 0: // if either fails, the answer has the value
			needs |= Read
		}
		if err := p.Key(op.GetKey(), needs); err != nil {
			return err
		}
	}
	return nil
}

// opRules are the rules for the kinds of operations, by number.
var opRules = func() map[protoreflect.EnumNumber]Rights {
	all, values := map[protoreflect.EnumNumber]Rights{}, kvpb.OpKind(0).Descriptor().Values()
	for i := range values.Len() {
		all[values.Get(i).Number()] = rules[values.Get(i).FullName()]
	}
	return all
}()

// Ticket returns the proof that a user opened a session, 0 for callers that never need one. The id
// of a session can be guessed, and with it the saved results of its writes can be read.
func (p *Permit) Ticket(session uint64) uint64 {
	if p.key == "" || p.Who.Role != secure.User {
		return 0
	}
	mac := hmac.New(sha256.New, []byte(p.key))
	mac.Write(append(binary.BigEndian.AppendUint64(nil, session), p.Who.Name...))
	return binary.BigEndian.Uint64(mac.Sum(nil))
}

// sessionsEachSecond bounds the sessions that a user opens in a partition through one node. Before
// they would evict those of others, the first ones have expired.
const sessionsEachSecond = 100

type sessionsOf struct {
	user      string
	partition uint64
}

// MayOpenSession counts a new session of a user, and reports whether it is within the limit.
func (g *Guard) MayOpenSession(who *Proof, partition uint64, now time.Time) bool {
	return g.sessions.take(sessionsOf{who.Name, min(partition, placement.MaxPartitions+1)}, sessionsEachSecond, now)
}
