package keydialog

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file has the calls of the Go client that Store has no request for.

func (d *Dialog) goSteps() []dialog.Step {
	if d.Go == nil {
		return nil
	}
	return []dialog.Step{
		d.view("Go Scan", d.scan),
		d.view("Go List in pieces", d.listPieces),
		d.view("Go MultiGet", d.multiGet),
		d.view("Go Txn", d.listInTxn),
		d.view("Go WatchMap", d.watchMap),
		d.view(snapshotView, d.scanSnapshot),
		{Method: "Go TryLock", Weight: 2, Do: d.lockInGo},
		{Method: "Go Lease", Weight: 1, Do: d.leaseInGo},
	}
}

// snapshotView is the only view that needs the permission to read all keys.
const snapshotView = "Go Snapshot"

// view returns the step for a way to read the keys with a prefix, in ascending or descending order.
// All must agree with Store.List.
func (d *Dialog) view(name string, read func(ctx context.Context, prefix []byte, reverse bool) ([]client.Pair, error)) dialog.Step {
	predict := func(p *prediction, in *storepb.ListRequest, got *storepb.ListResponse) *storepb.ListResponse {
		if name == snapshotView {
			p.Need(dialog.Prefix(dialog.Read, ""))
		}
		return p.list(in, got)
	}
	return dialog.Step{Method: name, Weight: 1, Do: func(ctx context.Context) {
		in := &storepb.ListRequest{Prefix: d.values()["prefix"]().([]byte), Reverse: d.OneIn(2)}
		call(ctx, d, name, in, predict, func(ctx context.Context) (*storepb.ListResponse, result) {
			pairs, err := read(ctx, in.Prefix, in.Reverse)
			return &storepb.ListResponse{Entries: entriesOf(pairs), Count: uint64(len(pairs))}, resultOf(err, codes.InvalidArgument)
		})
	}}
}

func sorted(pairs []client.Pair, reverse bool) []client.Pair {
	slices.SortFunc(pairs, func(a, b client.Pair) int { return bytes.Compare(a.Key, b.Key) })
	if reverse {
		slices.Reverse(pairs)
	}
	return pairs
}

func collect(all iter.Seq2[client.Pair, error]) (pairs []client.Pair, _ error) {
	for pair, err := range all {
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}

// readOptions returns options that keep a read linearizable.
func (d *Dialog) readOptions() []client.Option {
	return dialog.Pick(d.Session, nil, []client.Option{client.WithFollower()})
}

func (d *Dialog) scan(ctx context.Context, prefix []byte, reverse bool) ([]client.Pair, error) {
	pairs, err := collect(d.Go.Scan(ctx, prefix, d.readOptions()...))
	return sorted(pairs, reverse), err
}

// listPieces requires that each piece ends with the pair that reaches its size.
func (d *Dialog) listPieces(ctx context.Context, prefix []byte, reverse bool) (pairs []client.Pair, _ error) {
	spec := client.ListSpec{Prefix: prefix, Reverse: reverse, Relaxed: d.OneIn(2)}
	for {
		spec.MaxBytes = 1 + d.Rand.IntN(20+10*len(d.Keys.entries))
		res, err := d.Go.List(ctx, spec)
		if err != nil || len(res.Pairs) == 0 {
			return pairs, err
		}
		size := 0
		last := res.Pairs[len(res.Pairs)-1]
		for _, p := range res.Pairs {
			size += len(p.Key) + len(p.Value)
		}
		if size-len(last.Key)-len(last.Value) >= spec.MaxBytes || res.More && size < spec.MaxBytes {
			d.Violate("go/list", "a list of %+v has %d pairs with %d bytes, and more (%t)", spec, len(res.Pairs), size, res.More)
		}
		pairs = append(pairs, res.Pairs...)
		if !res.More {
			return pairs, nil
		}
		if reverse {
			spec.To = last.Key
		} else {
			spec.From = client.After(last.Key)
		}
	}
}

// knownKeys returns the keys with a prefix that exist, and one that does not.
func (d *Dialog) knownKeys(prefix []byte) [][]byte {
	keys := [][]byte{append(slices.Clip(prefix), "/missing"...)}
	for _, key := range d.Keys.Range(dialog.Prefix(dialog.Read, string(prefix))) {
		keys = append(keys, []byte(key))
	}
	return keys
}

func (d *Dialog) multiGet(ctx context.Context, prefix []byte, reverse bool) (pairs []client.Pair, _ error) {
	keys := d.knownKeys(prefix)
	results, err := d.Go.MultiGet(ctx, keys, d.readOptions()...)
	for i, r := range results {
		if r.Found {
			pairs = append(pairs, client.Pair{Key: keys[i], Value: r.Value, Version: r.Version})
		}
	}
	return sorted(pairs, reverse), err
}

// listInTxn sometimes deletes the keys too, and then fails, which must have no effect.
func (d *Dialog) listInTxn(ctx context.Context, prefix []byte, reverse bool) (pairs []client.Pair, _ error) {
	abort := dialog.Pick(d.Session, nil, errors.New("the function of the transaction fails"))
	err := d.Go.Txn(ctx, func(tx *client.Tx) error {
		res, err := tx.List(client.ListSpec{Prefix: prefix, Reverse: reverse})
		pairs = res.Pairs
		if err != nil || abort == nil {
			return err
		}
		for _, p := range pairs {
			tx.Delete(p.Key)
		}
		return abort
	})
	if err == nil && abort != nil {
		d.Violate("go/txn", "a transaction has succeeded although its function has failed")
	}
	if err == abort {
		return pairs, nil
	}
	return nil, err
}

func (d *Dialog) watchMap(ctx context.Context, prefix []byte, reverse bool) (pairs []client.Pair, err error) {
	spec := watchSpec(d.Session, nil, prefix)
	if d.OneIn(2) {
		spec.Keys = d.knownKeys(prefix)
		spec.Prefix = nil
	}
	for m, err := range d.Go.WatchMap(ctx, spec) {
		if err != nil {
			return nil, err
		}
		pairs = slices.Collect(maps.Values(m.Pairs))
		break
	}
	return sorted(pairs, reverse), nil
}

func (d *Dialog) scanSnapshot(ctx context.Context, prefix []byte, reverse bool) ([]client.Pair, error) {
	snapshot, err := d.Go.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	pairs, err := collect(snapshot.Scan(ctx, prefix, reverse))
	return pairs, errors.Join(err, snapshot.Close())
}

// lockInGo tries one of the locks for which the leases of Store contend, and releases it again.
func (d *Dialog) lockInGo(ctx context.Context) {
	in := &storepb.LockRequest{Name: d.values()["name"]().(string), Value: []byte("Go")}
	var lock *client.Lock
	out, ok := call(ctx, d, "Go TryLock", in, (*prediction).acquire, func(ctx context.Context) (_ *storepb.LockResponse, _ result) {
		var err error
		if lock, err = d.Go.TryLock(ctx, in.Name, client.LockOptions{TTL: d.DrawTTL(), Value: in.Value}); err == nil {
			guard := &storepb.Condition{Key: lock.Guard().Key, Expect: &storepb.Condition_Version{Version: lock.Guard().ExpectVersion}}
			return &storepb.LockResponse{Acquired: true, FencingToken: lock.Token(), Guard: guard}, result{}
		} else if errors.Is(err, client.ErrLocked) {
			return &storepb.LockResponse{}, result{}
		}
		return nil, resultOf(err, codes.InvalidArgument)
	})
	if ok && out.Acquired {
		d.queues[in.Name] = []*place{{request: in, token: out.FencingToken}}
		d.tokens[in.Name] = out.FencingToken
	}
	call(ctx, d, "Go Holder", &storepb.GetLockRequest{Name: in.Name}, (*prediction).getLock, func(ctx context.Context) (*storepb.GetLockResponse, result) {
		value, token, err := d.Go.Holder(ctx, in.Name)
		return &storepb.GetLockResponse{Held: token != 0, FencingToken: token, Value: value}, resultOf(err, codes.InvalidArgument)
	})
	if lock != nil {
		d.require(ctx, "Go Unlock", lock.Unlock)
		d.queues[in.Name] = nil
	}
	d.awaitQueue(ctx, in.Name)
}

// leaseInGo puts keys with a lease, and closes it.
func (d *Dialog) leaseInGo(ctx context.Context) {
	const id = "the lease of the Go client"
	ttl := d.DrawTTL()
	lease, err := d.Go.Lease(ttl)
	if err != nil {
		d.Violate("go/lease", "a lease of %v: %v", ttl, err)
		return
	}
	predict := func(p *prediction, in *storepb.PutRequest, got *storepb.PutResponse) *storepb.PutResponse {
		key := p.key(in.Key, dialog.ReadWrite)
		p.store(key, Entry{Value: string(in.Value), TTL: ttl, Lease: id}, false)
		return &storepb.PutResponse{Version: p.version(key, got.GetVersion(), nil)}
	}
	keys := []string{d.key(), d.key(), d.key()}
	for _, key := range keys {
		in := &storepb.PutRequest{Key: []byte(key), Value: []byte(d.value())}
		call(ctx, d, "Go Lease", in, predict, func(ctx context.Context) (*storepb.PutResponse, result) {
			res, err := lease.Put(ctx, in.Key, in.Value)
			return &storepb.PutResponse{Version: res.Version}, resultOf(err, codes.InvalidArgument)
		})
	}
	d.readBack(ctx, keys)
	d.require(ctx, "Go Lease.Close", lease.Close)
	d.Keys.endLease(id)
	d.readBack(ctx, keys)
}

// require makes a call that must succeed.
func (d *Dialog) require(ctx context.Context, name string, do func(context.Context) error) {
	d.Call(ctx, name, func(ctx context.Context) {
		if err := do(ctx); err != nil {
			d.Violate("go/response", "%s has failed: %v", name, err)
		}
	})
}
