package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const (
	// MaxName and MaxKey bound the name of a keyspace, and a key.
	MaxName, MaxKey = 63, 4 << 10
	// MaxRequest bounds the encoding of a client's request, and MaxTxnOps the operations of a
	// transaction. A node may accept less, but replicas never consult its settings. Limits.Result
	// lets a transaction both compare and replace the largest value.
	MaxRequest = 16 << 20
	MaxTxnOps  = 1 << 16
	// DefaultRequest and DefaultTxnOps are etcd's defaults, and the bounds below
	// feature.LevelQuotas.
	DefaultRequest = 1536 << 10
	DefaultTxnOps  = 128
	// MaxCommand leaves room for what surrounds a request. PortableCommand is the bound below
	// feature.LevelQuotas.
	MaxCommand      = MaxRequest + 64<<10
	PortableCommand = DefaultRequest + 64<<10
	// MaxRenewals bounds the leases that one command renews.
	MaxRenewals = 1024
	// maxNesting bounds the levels of nested transactions.
	maxNesting = 15
	// A page ends after about pageRecords records, or pageBytes of keys and values.
	pageRecords, pageBytes = 8192, 1 << 20
	// historyPageBytes is the size of the changes that a page may pass over.
	historyPageBytes = 16 * pageBytes
)

// Limits bound the work of requests, and the size of keyspaces (ETCD-6). They affect the results of
// commands, so the defaults must never change.
type Limits struct {
	// Keyspaces bounds the keyspaces of a partition, and Leases the leases of a keyspace.
	Keyspaces, Leases int
	// Deleted bounds the keys that one request deletes, and therefore those of a lease.
	Deleted int
	// Examined bounds the keys that one transaction examines.
	Examined int
	// Result bounds the keys and values that one transaction reads, and the keys that it deletes,
	// in bytes.
	Result int
	// History is the size of the history at which a keyspace compacts itself.
	History int64
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits {
	return Limits{Keyspaces: 1024, Leases: 1 << 20, Deleted: 100_000, Examined: 1_000_000, Result: 32 << 20, History: 1 << 30}
}

// CheckName returns an error unless name can be the name of a keyspace.
func CheckName(name string) error {
	if name == "" || len(name) > MaxName || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return fmt.Errorf("%.80q is not the name of a keyspace: use 1 to %d lowercase letters, digits, '-', '_' and '.'", name, MaxName)
	}
	return nil
}

// IsRenewal reports whether an encoded command renews leases.
func IsRenewal(command []byte) bool {
	const renewTag = 1<<3 | 2
	return len(command) > 0 && command[0] == renewTag && len(command) <= 8*MaxRenewals+4
}

// MarkStuck sets Reply.stuck in the encoded reply to a query, if that asks for the summary.
func MarkStuck(query, reply []byte) []byte {
	var q etcdpb.Query
	if proto.Unmarshal(query, &q) != nil || !q.Summary {
		return reply
	}
	marked, _ := proto.MarshalOptions{}.MarshalAppend(slices.Clip(reply), &etcdpb.Reply{Stuck: true}) // It has no strings.
	return marked
}

// Span is the keys k with From <= k < To. If To is nil, it has no end.
type Span struct{ From, To []byte }

// SpanOf returns the keys that a request selects: only key if end is empty, and all keys from key
// on if end is one zero byte.
func SpanOf(key, end []byte) Span {
	switch {
	case len(end) == 0:
		return Span{key, append(slices.Clip(key), 0)}
	case len(end) == 1 && end[0] == 0:
		return Span{key, nil}
	}
	return Span{key, end}
}

// Contains reports whether a key is in the span.
func (s Span) Contains(key []byte) bool {
	return bytes.Compare(s.From, key) <= 0 && (s.To == nil || bytes.Compare(key, s.To) < 0)
}

func (s Span) empty() bool { return s.To != nil && bytes.Compare(s.From, s.To) >= 0 }

// ReadOnly reports whether a transaction has nothing but ranges, in any branch.
func ReadOnly(txn *etcdpb.TxnRequest) bool {
	writes := func(op *etcdpb.RequestOp) bool {
		return op.RequestPut != nil || op.RequestDeleteRange != nil || op.RequestTxn != nil && !ReadOnly(op.RequestTxn)
	}
	return !slices.ContainsFunc(txn.Success, writes) && !slices.ContainsFunc(txn.Failure, writes)
}

// Check returns why an operation is invalid whatever the state, or SUCCESS. As in etcd, each list
// of a transaction may have maxTxnOps entries, less those of the transactions around it.
func Check(op *etcdpb.RequestOp, maxTxnOps int) etcdpb.Failure {
	if f := checkOp(op, maxTxnOps, maxNesting); f != etcdpb.Failure_SUCCESS || op.RequestTxn == nil {
		return f
	}
	if _, distinct := writesOf(op); !distinct {
		return etcdpb.Failure_DUPLICATE_KEY
	}
	return etcdpb.Failure_SUCCESS
}

func checkOp(op *etcdpb.RequestOp, ops, nesting int) etcdpb.Failure {
	r, put, del, txn := op.RequestRange, op.RequestPut, op.RequestDeleteRange, op.RequestTxn
	kinds := 0
	for _, has := range [...]bool{r != nil, put != nil, del != nil, txn != nil} {
		if has {
			kinds++
		}
	}
	switch {
	case kinds != 1:
		return etcdpb.Failure_KEY_NOT_FOUND // as in etcd
	case txn != nil:
		return checkTxn(txn, ops, nesting)
	case len(r.GetKey())+len(put.GetKey())+len(del.GetKey()) == 0:
		return etcdpb.Failure_EMPTY_KEY
	case r != nil && (etcdpb.RangeRequest_SortOrder_name[int32(r.SortOrder)] == "" || etcdpb.RangeRequest_SortTarget_name[int32(r.SortTarget)] == ""):
		return etcdpb.Failure_INVALID_SORT
	case put.GetIgnoreValue() && len(put.Value) > 0:
		return etcdpb.Failure_VALUE_PROVIDED
	case put.GetIgnoreLease() && put.Lease != 0:
		return etcdpb.Failure_LEASE_PROVIDED
	case len(put.GetKey()) > MaxKey:
		return etcdpb.Failure_KEY_TOO_LONG
	}
	return etcdpb.Failure_SUCCESS
}

func checkTxn(txn *etcdpb.TxnRequest, ops, nesting int) etcdpb.Failure {
	ops -= max(len(txn.Compare), len(txn.Success), len(txn.Failure))
	if ops < 0 || nesting == 0 {
		return etcdpb.Failure_TOO_MANY_OPS
	}
	if slices.ContainsFunc(txn.Compare, func(c *etcdpb.Compare) bool { return len(c.Key) == 0 }) {
		return etcdpb.Failure_EMPTY_KEY
	}
	for _, branch := range [][]*etcdpb.RequestOp{txn.Success, txn.Failure} {
		for _, op := range branch {
			if f := checkOp(op, ops, nesting-1); f != etcdpb.Failure_SUCCESS {
				return f
			}
		}
	}
	return etcdpb.Failure_SUCCESS
}

// writes are the keys that an operation may put, and the spans that it may delete.
type writes struct {
	puts    [][]byte
	deletes []Span
}

// writesOf returns the writes of an operation. distinct is false if one execution of it could
// change a key twice (ETCD-1). The two branches of a transaction exclude each other.
func writesOf(op *etcdpb.RequestOp) (w writes, distinct bool) {
	switch {
	case op.RequestPut != nil:
		w.puts = [][]byte{op.RequestPut.Key}
	case op.RequestDeleteRange != nil:
		w.deletes = []Span{SpanOf(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd)}
	case op.RequestTxn != nil:
		for _, branch := range [][]*etcdpb.RequestOp{op.RequestTxn.Success, op.RequestTxn.Failure} {
			own, distinct := writesOfBranch(branch)
			if !distinct {
				return w, false
			}
			w.puts, w.deletes = append(w.puts, own.puts...), append(w.deletes, own.deletes...)
		}
	}
	return w, true
}

func writesOfBranch(branch []*etcdpb.RequestOp) (all writes, distinct bool) {
	if len(branch) == 1 {
		return writesOf(branch[0])
	}
	// Each key is noted with the operation that puts it. runEnd is the position of the next put of
	// another operation.
	type put struct {
		key        []byte
		op, runEnd int
	}
	var puts []put
	parts := make([]writes, len(branch))
	for i, op := range branch {
		if parts[i], distinct = writesOf(op); !distinct {
			return all, false
		}
		for _, key := range parts[i].puts {
			puts = append(puts, put{key: key, op: i})
		}
		all.puts, all.deletes = append(all.puts, parts[i].puts...), append(all.deletes, parts[i].deletes...)
	}
	slices.SortFunc(puts, func(a, b put) int { return bytes.Compare(a.key, b.key) })
	for i := len(puts) - 1; i >= 0; i-- {
		puts[i].runEnd = i + 1
		switch {
		case i+1 == len(puts):
		case puts[i].op == puts[i+1].op:
			puts[i].runEnd = puts[i+1].runEnd
		case bytes.Equal(puts[i].key, puts[i+1].key):
			return all, false
		}
	}
	for op := range parts {
		for _, span := range parts[op].deletes {
			at, _ := slices.BinarySearchFunc(puts, span.From, func(p put, key []byte) int { return bytes.Compare(p.key, key) })
			if at < len(puts) && puts[at].op == op {
				at = puts[at].runEnd
			}
			if at < len(puts) && span.Contains(puts[at].key) {
				return all, false
			}
		}
	}
	return all, true
}
