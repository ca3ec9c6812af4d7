package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Permit describes what a principal may do at one point in time. Its checks return nil if the
// access is allowed, and otherwise an error that tells the client how to obtain the permission.
type Permit struct {
	who *Principal
	// permissions come from the principal's role. For a user, grants restrict them to some keys.
	permissions Permissions
	grants      users.Grants
	// ticketKey is the secret key of the list of users, or "" if there is no list.
	ticketKey string
}

// CheckKey checks that the principal has the required permissions for a key.
func (p *Permit) CheckKey(key []byte, required Permissions) error {
	return p.checkGrants("", key, required)
}

// CheckPrefix checks that the principal may read all keys with a prefix.
func (p *Permit) CheckPrefix(prefix []byte) error {
	return p.checkGrants("all keys that begin with ", prefix, Read)
}

// CheckRange checks that the principal has the required permissions for all keys in a range. The
// range must lie within one granted prefix.
func (p *Permit) CheckRange(r kvop.Range, required Permissions) error {
	prefix := r.CommonPrefix()
	if missing := p.missing(prefix, required); missing != 0 {
		return p.denial(missing, r.String(), prefix)
	}
	return nil
}

// CheckAnyKey checks that the principal has one of the permissions for at least one key with a
// prefix.
func (p *Permit) CheckAnyKey(prefix []byte, of Permissions) error {
	has := p.grants.On(prefix)
	for _, g := range p.grants {
		if strings.HasPrefix(g.Prefix, string(prefix)) {
			has |= g.Permissions
		}
	}
	if Permissions(has)&of != 0 {
		return nil
	}
	return p.checkGrants("any key that begins with ", prefix, of)
}

// WritableBelow returns the prefixes below a root that the principal may write, without that root.
func (p *Permit) WritableBelow(root []byte) (prefixes [][]byte) {
	for _, g := range p.grants {
		if rest, below := strings.CutPrefix(g.Prefix, string(root)); below && g.Permissions&users.Write != 0 {
			prefixes = append(prefixes, []byte(rest))
		}
	}
	return prefixes
}

// CheckWatch checks that the principal may watch the keys or, if there are none, the prefix.
func (p *Permit) CheckWatch(keys [][]byte, prefix []byte) error {
	if len(keys) == 0 {
		return p.CheckPrefix(prefix)
	}
	for _, key := range keys {
		if err := p.CheckKey(key, Read); err != nil {
			return err
		}
	}
	return nil
}

var grantFlags = [...]string{users.Read: "--read", users.Write: "--write", users.Read | users.Write: "--read --write"}

func (p *Permit) checkGrants(what string, key []byte, required Permissions) error {
	if missing := p.missing(key, required); missing != 0 {
		return p.denial(missing, fmt.Sprintf("%s%.100q", what, key), key)
	}
	return nil
}

// missing returns the required permissions that the principal lacks for the keys with a prefix.
func (p *Permit) missing(prefix []byte, required Permissions) users.Permissions {
	return users.Permissions(required&Data) &^ p.grants.On(prefix)
}

func (p *Permit) denial(missing users.Permissions, keys string, prefix []byte) error {
	return fmt.Errorf("%s may not %s %s: an operator allows it with `holdfast access user %s --prefix PREFIX %s`",
		p.who.Identity, missing, keys, p.who.Name, grantFlags[missing|p.grants.On(prefix)])
}

// hasAllKeys reports whether the principal may read and write all keys.
func (p *Permit) hasAllKeys() bool { return Permissions(p.grants.On(nil)) == Data }

// checkRequest checks that the principal may make a request. The data requests of users, which are
// the majority, are checked without reflection.
func (p *Permit) checkRequest(req *kvpb.Request) error {
	switch {
	case p.permissions&(Data|Operate) == Data|Operate:
		return nil
	case p.permissions&Data != Data || !onlyData(req.Kind):
		required, err := requiredBy(req.ProtoReflect())
		if missing := required &^ p.permissions; err == nil && missing != 0 {
			err = fmt.Errorf("%s may not do this: use the certificate of %s", p.who.Identity, rolesWith(missing))
		}
		return err
	case p.hasAllKeys():
		return nil
	}
	switch req.Kind {
	case kvpb.RequestKind_TABLE, kvpb.RequestKind_OPEN_SESSION, kvpb.RequestKind_CLOSE_SESSION, kvpb.RequestKind_KEEP_ALIVE:
		return nil
	case kvpb.RequestKind_READ, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN:
		if req.LockQuery != nil {
			if err := p.CheckPrefix(req.ScanPrefix); err != nil {
				return err
			}
		}
		return p.CheckOps(req.Ops)
	case kvpb.RequestKind_SCAN:
		return p.CheckPrefix(req.ScanPrefix)
	case kvpb.RequestKind_RANGE, kvpb.RequestKind_RANGE_NEXT, kvpb.RequestKind_RANGE_CHECK:
		return p.CheckRange(kvop.Range{From: req.Range.GetFrom(), To: req.Range.GetTo()}, Read)
	case kvpb.RequestKind_WATCH:
		return p.CheckWatch(req.WatchKeys, req.ScanPrefix)
	case kvpb.RequestKind_SNAPSHOT_TAKE, kvpb.RequestKind_SNAPSHOT_CONFIRM, kvpb.RequestKind_SNAPSHOT_SCAN:
		if p.CheckPrefix(nil) != nil { // a cluster snapshot pauses the writes of all users
			return fmt.Errorf("%s may not take snapshots, which requires permission to read all keys: use a scan", p.who.Identity)
		}
		return nil
	case kvpb.RequestKind_RAISE_VERSIONS:
		return fmt.Errorf("%s may not raise versions, which requires permission to read and write all keys", p.who.Identity)
	}
	return unsupported("this node has no rule for the keys of requests of kind %v", req.Kind)
}

// CheckOps checks that the principal has the permissions that operations require.
func (p *Permit) CheckOps(ops []*kvpb.Op) error {
	for _, op := range ops {
		kind, _ := kvop.KindOf(op.GetKind())
		required := ForOperation(kind)
		switch {
		case !kind.Valid() && op.GetKind() != kvpb.OpKind_OP_UNSPECIFIED: // the node rejects a missing kind
			return unsupported("this node has no rule for operations of kind %v", op.Kind)
		case op.GetCond() != kvpb.Condition_NONE, op.GetLease() != 0:
			required |= Read // if the condition fails or the lease is gone, the response has the value (ACCESS-2)
		}
		if kind.UsesRange() {
			if err := p.CheckRange(kvop.WireRange(op), required); err != nil {
				return err
			}
		} else if err := p.CheckKey(op.GetKey(), required); err != nil {
			return err
		}
	}
	return nil
}

// ticket returns the proof that a user opened a session (ACCESS-5), or 0 for a principal that never
// needs one. Session IDs can be guessed, and would otherwise give access to the saved results of
// another user's writes.
func (p *Permit) ticket(session uint64) uint64 {
	if p.ticketKey == "" || p.who.Role != secure.User {
		return 0
	}
	mac := hmac.New(sha256.New, []byte(p.ticketKey))
	mac.Write(append(binary.BigEndian.AppendUint64(nil, session), p.who.Name...))
	return binary.BigEndian.Uint64(mac.Sum(nil))
}
