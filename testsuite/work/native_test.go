package work_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const lease = kvop.LeaseBit | 1

func (r *run) addOps(ops ...kvop.Op) { r.add(machine.Command{Kind: machine.CmdApply, Ops: ops}) }

func (r *run) prepare(ops ...kvop.Op) (index uint64) {
	applied, _ := r.machine.Applied()
	txn := &machine.TxnPart{Coordinator: 2, Attempt: machine.Attempt{Term: 1, Count: 1}}
	return r.add(machine.Command{Kind: machine.CmdPrepare, Session: applied + 1, Seq: uint64(len(r.batch) + 1), Ops: ops, Txn: txn})
}

func (r *run) addTwoPhases(ops ...kvop.Op) {
	r.add(machine.Command{Kind: machine.CmdCommitPrepared, Txn: &machine.TxnPart{Index: r.prepare(ops...)}})
}

// nativeEntries applies one batch of the commands to which the Go client, Store and Redis lead.
func nativeEntries(r *run) {
	r.addOps(r.nativeOp("grant", "a", 0), kvop.Op{Kind: kvop.Put, Key: []byte("large"), Value: make([]byte, 64*r.n)})
	held := r.draw("no locks", "put", "check range")
	for i := range r.n {
		r.addOps(r.nativeOp("leased put", "a", i))
		if held != "no locks" {
			r.prepare(r.nativeOp(held, "locked", i))
		}
	}
	r.startCounting()
	for range 1 + r.IntN(2) {
		add := r.addOps
		writes := []string{"put", "delete", "increment", "put with TTL", "put keeping TTL", "expire", "leased put", "check range", "check range"}
		if r.draw("one phase", "two phases") == "two phases" {
			add = r.addTwoPhases
		} else {
			writes = append(writes, "grant", "renew", "condition")
		}
		switch r.draw("command", "command", "entries", "range deletes") {
		case "command":
			add(slices.Concat(r.nativeOps(r.n/2, writes...), r.nativeOps(3*r.n, "get", "get TTL"), r.nativeOps(r.n/2, writes...))...)
		case "entries":
			for _, op := range slices.Concat(r.nativeOps(r.n, writes...), r.nativeOps(r.n, writes...)) {
				add(op)
			}
		case "range deletes":
			for range r.n { // only the first one finds keys
				add(kvop.Op{Kind: kvop.DeleteRange, Key: []byte("a"), RangeArgs: &kvop.RangeArgs{To: []byte("b"), FewerThan: kvop.MaxDeletedKeys}})
			}
		}
	}
	if r.draw("keep lease", "revoke lease") == "revoke lease" {
		r.addOps(kvop.Op{Kind: kvop.RevokeLease, Key: []byte("a"), Lease: lease})
		for range 3 {
			r.add(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: 1})
		}
	}
}

// nativeOps returns operations of one of the kinds.
func (r *run) nativeOps(count int, kinds ...string) (ops []kvop.Op) {
	kind := r.draw(kinds...)
	keys := r.n
	if r.draw("many keys", "one key") == "one key" {
		keys = 1
	}
	for i := range count {
		ops = append(ops, r.nativeOp(kind, "a", i%keys))
	}
	return ops
}

func (r *run) nativeOp(kind, prefix string, i int) kvop.Op {
	k := key(prefix, i)
	one := []byte("1")
	switch kind {
	case "put", "put keeping TTL":
		return kvop.Op{Kind: kvop.Put, Key: k, Value: one, Expiry: kind != "put"}
	case "get", "get TTL":
		return kvop.Op{Kind: kvop.Get, Key: k, Expiry: kind != "get"}
	case "delete":
		return kvop.Op{Kind: kvop.Delete, Key: k}
	case "increment":
		return kvop.Op{Kind: kvop.Increment, Key: k, Delta: 1}
	case "put with TTL":
		return kvop.Op{Kind: kvop.LeasedPut, Key: k, Value: one, TTL: time.Hour}
	case "expire":
		return kvop.Op{Kind: kvop.Expire, Key: k, TTL: time.Hour}
	case "leased put":
		return kvop.Op{Kind: kvop.LeasedPut, Key: k, Value: one, Lease: lease}
	case "grant":
		return kvop.Op{Kind: kvop.GrantLease, Key: k, Lease: lease + uint64(i), TTL: time.Hour}
	case "renew":
		return kvop.Op{Kind: kvop.RenewLease, Key: k, Lease: lease}
	case "condition": // the second entry has written the large value
		return kvop.Op{Kind: kvop.RenewLease, Key: []byte("large"), Lease: lease, Cond: kvop.CondVersion, CondVersion: 2}
	case "check range": // there is nothing between two keys
		return kvop.Op{Kind: kvop.CheckRange, Key: kvop.Successor(k), RangeArgs: &kvop.RangeArgs{To: key(prefix, i+1)}}
	}
	panic(fmt.Sprintf("unknown kind %q", kind))
}

// clientTransaction buffers commands as MULTI and scripts do, which check its size after each one.
func clientTransaction(r *run) {
	r.startCounting()
	var tx core.Tx
	for range 3 {
		kind := r.draw("read", "put", "delete", "increment")
		for i := range r.n {
			switch k := key("a", i); kind {
			case "read":
				tx.ReadTTL(k, &core.ItemResult{Found: true, Version: 1, Value: k})
			case "put":
				tx.PutKeepTTL(k, k)
			case "delete":
				tx.Delete(k)
			case "increment":
				tx.Increment(k, 1)
			}
			require.True(r.t, tx.Usage().Keys > i)
		}
	}
	require.NotEmpty(r.t, append(tx.Items(), tx.Gets(true)...))
}
