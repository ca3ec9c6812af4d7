package core

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Kind is the type of an operation.
type Kind uint8

const (
	// Put stores Value under Key.
	Put Kind = iota + 1
	// Get reads Key.
	Get
	// Delete removes Key.
	Delete
	// CASVersion stores Value if the key's version is ExpectVersion, which must not be 0.
	CASVersion
	// CASValue stores Value if the key's value equals ExpectValue.
	CASValue
	// PutIfAbsent stores Value if the key does not exist.
	PutIfAbsent
	// Batch executes Items atomically, in any partitions: either all conditions hold and all writes
	// are applied, or nothing changes. A batch that writes and spans partitions requires a session
	// and feature level 5, and the keys of its operations on leases must be in one partition. A
	// read-only batch that spans partitions cannot be Stale.
	Batch
	// MultiGet reads the keys of Items, in any partitions. Each read is linearizable unless Stale
	// is set, but the reads are not atomic as a whole.
	MultiGet
	// MultiPut executes Items, which are puts and deletes of distinct keys in any partitions. It is
	// NOT atomic: each item has its own outcome in Result.Items.
	MultiPut
	// Scan reads one page of the keys that begin with Prefix, starting at Cursor.
	Scan
	// Watch waits for changes in one partition. A Watcher creates these operations.
	Watch
	// Increment adds Delta to the decimal integer under Key; a missing key counts as 0.
	// Result.Value is the sum. If the value is not an integer or the sum overflows,
	// Result.ConditionFailed is set and Result.Message explains why.
	Increment
	// BeginLease creates Lease with TTL in the partition of Key, or renews it if it exists.
	BeginLease
	// KeepLease renews Lease. Like every operation that needs an existing lease, it sets
	// Result.ConditionFailed and Result.Message if the lease has expired.
	KeepLease
	// EndLease revokes Lease. The keys of the lease are deleted soon afterwards. From feature level 8
	// on, Result.Found is set unless the lease and its keys were already gone.
	EndLease
	// RequireVersion makes a batch fail unless the key's version is ExpectVersion. It writes
	// nothing.
	RequireVersion
	// RequireValue makes a batch fail unless the key's value equals ExpectValue.
	RequireValue
	// RequireAbsent makes a batch fail if the key exists.
	RequireAbsent
	// Expire sets the TTL of Key, or removes it if TTL is 0. The key keeps its value and gets a new
	// version. Result.Applied is false if the key does not exist, if there is no TTL to remove, or
	// if ExpireIf does not hold. It requires feature level 6.
	Expire
	// List reads the keys of a range in order, from all partitions, as of one point in time.
	// Op.List has its arguments.
	List
	// RequireRange makes a batch fail if a key was inserted, changed or deleted in a range that a
	// transaction has listed. Only a Tx creates such items. It requires feature level 7, except in
	// a batch that is served by reads alone.
	RequireRange
	// DeleteRange atomically deletes the range of Op.List, except for the store's own records of
	// leases and locks. Result.Count is the number of deleted keys. If the range is too large,
	// Result.ConditionFailed is set and Result.Message explains why. It requires feature level 8.
	DeleteRange
	// KeyspaceWrite and KeyspaceRead are how nodes serve etcd's API, and are not meant for
	// applications. Key is the name of a keyspace, Value an encoded Command or Query of package
	// etcdpb, and Result.Value the encoded Reply. A query for changes waits up to TTL for the first.
	// With a negative Limit, a read lists all keyspaces in the partition of Key instead.
	KeyspaceWrite
	KeyspaceRead
)

// Erase is an alias of Delete.
const Erase = Delete

// kindTraits is one row of the table of kinds.
type kindTraits struct {
	// name identifies the kind in errors.
	name string
	// op and cond are the operation and the condition that the cluster executes. op is not valid
	// for the kinds that cover several keys, which therefore cannot be items of a batch.
	op   kvop.Kind
	cond kvop.CondKind
}

var kinds = [...]kindTraits{
	Put:            {name: "put", op: kvop.Put},
	Get:            {name: "get", op: kvop.Get},
	Delete:         {name: "delete", op: kvop.Delete},
	CASVersion:     {name: "compare-and-set by version", op: kvop.Put, cond: kvop.CondVersion},
	CASValue:       {name: "compare-and-set by value", op: kvop.Put, cond: kvop.CondValue},
	PutIfAbsent:    {name: "put-if-absent", op: kvop.Put, cond: kvop.CondAbsent},
	Batch:          {name: "batch"},
	MultiGet:       {name: "multi-get"},
	MultiPut:       {name: "multi-put"},
	Scan:           {name: "scan"},
	Watch:          {name: "watch"},
	Increment:      {name: "increment", op: kvop.Increment},
	BeginLease:     {name: "lease renewal", op: kvop.GrantLease},
	KeepLease:      {name: "lease renewal", op: kvop.RenewLease},
	EndLease:       {name: "lease revocation", op: kvop.RevokeLease},
	RequireVersion: {name: "version check", op: kvop.Get, cond: kvop.CondVersion},
	RequireValue:   {name: "value check", op: kvop.Get, cond: kvop.CondValue},
	RequireAbsent:  {name: "value check", op: kvop.Get, cond: kvop.CondAbsent},
	Expire:         {name: "expire", op: kvop.Expire},
	List:           {name: "list"},
	RequireRange:   {name: "range check", op: kvop.CheckRange},
	DeleteRange:    {name: "range delete"},
	KeyspaceWrite:  {name: "keyspace write"},
	KeyspaceRead:   {name: "keyspace read"},
}

// traits returns the row of a kind, or an empty row if the kind is unknown.
func (k Kind) traits() *kindTraits {
	if int(k) >= len(kinds) {
		return &kinds[0]
	}
	return &kinds[k]
}

// String returns the name that errors use for the kind.
func (k Kind) String() string {
	if name := k.traits().name; name != "" {
		return name
	}
	return fmt.Sprintf("operation %d", uint8(k))
}

// allowedInBatch reports whether k can be the kind of an Item.
func (k Kind) allowedInBatch() bool { return k.traits().op.Valid() }

// mutates reports whether an item of this kind may change a key or a lease.
func (k Kind) mutates() bool { return !k.traits().op.ReadOnly() }

// isRequirement reports whether k only checks a condition.
func (k Kind) isRequirement() bool { return !k.mutates() && k.traits().cond != kvop.CondNone }
