package keyspace

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// An engine key consists of the prefix of the Set, the name of the keyspace, the byte of its side,
// and the key of the record, which begins with its kind. Never reuse the number of a kind.
const (
	kindState     = "\x01" // state
	kindLease     = "\x02" // lease, by ID
	kindHead      = "\x03" // the newest head, by key
	kindChange    = "\x04" // change, by position
	kindReplaced  = "\x05" // an older head, by key and the revision that replaced it
	kindAttached  = "\x06" // no value, by lease and key
	kindDeadline  = "\x07" // no value, by deadline and lease
	kindMembers   = "\x08" // etcdpb.Announcements; the only record that outlives a drop
	kindTombstone = "\x09" // the head of the last deletion, by key; only in an upgraded keyspace
	kindEnd       = "\x0a"
	numKinds      = 10
)

// A keyspace has two sides, 0 and 1. It starts on side 0, and each replacement is loaded into the
// side that is not in use.
const sides = 2

// ErrDamaged is wrapped by the errors about records that no keyspace could have written.
var ErrDamaged = errors.New("a record of a keyspace is damaged")

func damaged(key string) error { return fmt.Errorf("%w: %.100q", ErrDamaged, key) }

func number(n int64) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n))) }

func numberAt(key string, at int) int64 {
	return int64(binary.BigEndian.Uint64([]byte(key[at : at+8])))
}

func headKey(key []byte) string { return kindHead + string(key) }

func tombstoneKey(key []byte) string { return kindTombstone + string(key) }

func leaseKey(id int64) string { return kindLease + number(id) }

func attachedKey(id int64, key []byte) string { return kindAttached + number(id) + string(key) }

func deadlineKey(deadline, id int64) string { return kindDeadline + number(deadline) + number(id) }

func replacedKey(key []byte, by int64) string {
	return kindReplaced + string(binary.BigEndian.AppendUint16(nil, uint16(len(key)))) + string(key) + number(by)
}

// position is the place of a change in the history.
type position struct {
	revision int64
	// index counts the earlier changes of the revision.
	index int64
}

func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.revision, o.revision), cmp.Compare(p.index, o.index))
}

func (p position) key() string { return string(p.appendKey(make([]byte, 0, changeKeyLen))) }

func (p position) appendKey(dst []byte) []byte {
	dst = append(dst, kindChange...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(p.revision))
	return binary.BigEndian.AppendUint32(dst, uint32(p.index))
}

// changeKeyLen is the length of position.key.
const changeKeyLen = 1 + 8 + 4

func positionOf(key string) position {
	return position{numberAt(key, 1), int64(binary.BigEndian.Uint32([]byte(key[9:])))}
}

// appendNumbers and readNumbers encode the fields of a record.
func appendNumbers(dst []byte, fields []*int64) []byte {
	for _, f := range fields {
		dst = binary.AppendUvarint(dst, uint64(*f))
	}
	return dst
}

func readNumbers(r *canon.Reader, fields []*int64) {
	for _, f := range fields {
		*f = int64(r.Uvarint())
	}
}

// decodeNumbers decodes a record that has nothing but numbers.
func decodeNumbers(key string, value []byte, fields []*int64) error {
	r := canon.NewReader(value)
	readNumbers(&r, fields)
	if r.Done() != nil {
		return damaged(key)
	}
	return nil
}

// head describes one version of a key. It is zero if the key has no record.
type head struct {
	// at is the position of the change that wrote the version.
	at position
	// version is 0 in a tombstone. size is the length of the value.
	create, version, lease, size int64
}

func (h *head) fields() []*int64 {
	return []*int64{&h.at.revision, &h.at.index, &h.create, &h.version, &h.lease, &h.size}
}

func (h *head) exists() bool { return h.version != 0 }

func (h *head) encode() []byte { return appendNumbers(make([]byte, 0, 32), h.fields()) }

// decodeHead needs no reader, because a range calls it for each key.
func decodeHead(value []byte) (h head, ok bool) {
	for _, field := range h.fields() {
		n, length := binary.Uvarint(value)
		if length <= 0 {
			return head{}, false
		}
		*field = int64(n)
		value = value[length:]
	}
	return h, len(value) == 0
}

// keyValue returns the key as clients see it.
func (h *head) keyValue(key, value []byte) *etcdpb.KeyValue {
	return &etcdpb.KeyValue{Key: key, Value: value, CreateRevision: h.create, ModRevision: h.at.revision, Version: h.version, Lease: h.lease}
}

// change is a put or a deletion of a key.
type change struct {
	// previous is zero if the key did not exist.
	head, previous head
	key, value     []byte
}

func (c *change) encode() []byte {
	dst := appendNumbers(make([]byte, 0, 64+len(c.key)+len(c.value)), c.head.fields())
	return append(canon.AppendString(appendNumbers(dst, c.previous.fields()), c.key), c.value...)
}

// decodeChange decodes a record of kindChange. The result shares memory with value.
func decodeChange(key string, value []byte) (change, error) {
	c, ok := parseChange(value)
	if !ok || len(key) != changeKeyLen || c.head.at != positionOf(key) {
		return c, damaged(key)
	}
	return c, nil
}

// parseChange is decodeChange without the comparison with the record's key.
func parseChange(value []byte) (c change, ok bool) {
	r := canon.NewReader(value)
	readNumbers(&r, c.head.fields())
	readNumbers(&r, c.previous.fields())
	c.key = r.Bytes(r.Uvarint())
	c.value = r.Rest()
	return c, r.Err() == nil && c.head.size == int64(len(c.value))
}

// recordOverhead is the approximate size of the records of a change, besides keys and values.
const recordOverhead = 64

// garbage returns the size of what a sweep deletes when it passes the change.
func (c *change) garbage() (bytes int64) {
	if c.previous.exists() {
		bytes += recordOverhead + 2*int64(len(c.key)) + c.previous.size
	}
	if !c.head.exists() {
		bytes += recordOverhead + 2*int64(len(c.key))
	}
	return bytes
}

// lease is a lease. ttl is in seconds, and deadline in the time of its keyspace.
type lease struct{ ttl, deadline, keys, keyBytes int64 }

func (l *lease) fields() []*int64 { return []*int64{&l.ttl, &l.deadline, &l.keys, &l.keyBytes} }

// state is what a keyspace keeps in memory. Its times are milliseconds of lease time since origin.
type state struct {
	// compacted is the first revision that can be read, and horizon the first whose changes can.
	revision, compacted, horizon int64
	// nextHorizon becomes the horizon at horizonAt, unless that is never.
	nextHorizon, horizonAt int64
	// swept is the first change that no sweep has passed. debt counts the changes since the last
	// sweep, while it is below the horizon.
	swept position
	debt  int64
	// firstDeadline is at or before the deadline of every lease.
	firstDeadline, origin int64

	keys, leases, bytes, historyBytes int64
	// load is the ID of the unfinished load, or 0. loaded counts the keys that it has added.
	load, loaded int64

	// upgraded is set from feature.LevelQuotas on. The remaining fields are zero until then.
	upgraded bool
	settings
	// released is the first change at the horizon whose previous value is still stored, unless swept
	// is later.
	released position
	// buryFrom is the first key that may have a tombstone from before the upgrade, or empty.
	buryFrom string
	// marks are in the order of their revisions. They are never changed in place.
	marks []mark

	// The last fields are zero below feature.LevelReplacement. began is the revision of the last
	// drop, load or restore. A replacement is discarded at abandonAt, which ignores the origin.
	began, abandonAt int64
}

// These flags are stored in the state of an upgraded keyspace.
const (
	flagConfigured = 1 << iota
	// flagExtended says that the state has its extendedFields.
	flagExtended
)

func (s *state) fields() []*int64 {
	return []*int64{
		&s.revision, &s.compacted, &s.horizon, &s.nextHorizon, &s.horizonAt, &s.swept.revision, &s.swept.index, &s.debt,
		&s.firstDeadline, &s.origin, &s.keys, &s.leases, &s.bytes, &s.historyBytes, &s.load, &s.loaded,
	}
}

func (s *state) upgradedFields(flags *int64) []*int64 {
	return []*int64{&s.quota, &s.retention, flags, &s.released.revision, &s.released.index}
}

func (s *state) extendedFields() []*int64 { return []*int64{&s.began, &s.abandonAt} }

func (s *state) encode() []byte {
	dst := appendNumbers(make([]byte, 0, 96), s.fields())
	if !s.upgraded {
		return dst
	}
	flags := s.configured * flagConfigured
	if s.began != 0 || s.abandonAt != 0 {
		flags |= flagExtended
	}
	dst = appendNumbers(dst, s.upgradedFields(&flags))
	dst = canon.AppendString(dst, s.buryFrom)
	if flags&flagExtended != 0 {
		dst = appendNumbers(dst, s.extendedFields())
	}
	for i := range s.marks {
		dst = appendNumbers(dst, s.marks[i].fields())
	}
	return dst
}

func decodeState(value []byte) (s state, err error) {
	r := canon.NewReader(value)
	readNumbers(&r, s.fields())
	s.upgraded = len(r.Rest()) > 0
	var flags int64
	if s.upgraded {
		readNumbers(&r, s.upgradedFields(&flags))
		s.configured = flags & flagConfigured
		s.buryFrom = string(r.Bytes(r.Uvarint()))
	}
	if flags&flagExtended != 0 {
		readNumbers(&r, s.extendedFields())
	}
	for len(r.Rest()) > 0 && len(s.marks) < maxMarks {
		var m mark
		readNumbers(&r, m.fields())
		s.marks = append(s.marks, m)
	}
	if r.Done() != nil {
		return s, damaged(kindState)
	}
	return s, nil
}

// splitKey splits an engine key without the prefix of the Set. The name is empty in the record of
// the floor.
func splitKey(rest []byte) (name, key string, ok bool) {
	for i, b := range rest {
		if b < sides {
			return string(rest[:i]), string(rest[i+1:]), i+1 < len(rest)
		}
	}
	return "", "", false
}

// CheckRecord validates a record by itself, given its engine key without the prefix of the Set.
func CheckRecord(rest, value []byte) error {
	name, key, ok := splitKey(rest)
	switch {
	case !ok:
	case name == "" && key == kindState:
		return decodeNumbers(key, value, []*int64{new(int64)})
	case CheckName(name) != nil:
	case key == kindState:
		_, err := decodeState(value)
		return err
	case key[:1] == kindLease && len(key) == 9:
		return decodeNumbers(key, value, new(lease).fields())
	case (key[:1] == kindHead || key[:1] == kindTombstone) && len(key) > 1, key[:1] == kindReplaced && len(key) > 11:
		return decodeNumbers(key, value, new(head).fields())
	case key[:1] == kindChange:
		_, err := decodeChange(key, value)
		return err
	case len(value) == 0 && (key[:1] == kindAttached && len(key) > 9 || key[:1] == kindDeadline && len(key) == 17):
		return nil
	case key == kindMembers && proto.Unmarshal(value, &etcdpb.Announcements{}) == nil:
		return nil
	}
	return damaged(string(rest))
}
