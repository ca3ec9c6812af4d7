package client

import (
	"bytes"
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// ListSpec selects the keys of a List. See core.ListSpec for its fields.
type ListSpec = core.ListSpec

// List returns the keys of a range with their values and versions, in order, in Result.Pairs.
// Result.Count is their number, and Result.More reports whether a limit has cut the list short.
//
// The list is the state of all partitions at one point in time between the call and its return, so
// it is strictly serializable with all other operations. It needs permission to read the range, and
// normally takes one round trip without delaying any write. If several nodes lead it takes two, and
// if the range keeps changing between them, writes to the range are briefly delayed.
//
// The whole list is held in memory. To read a large range piece by piece, use a limit and set From
// to After(last key), which reads each piece at a point in time of its own, or take a Snapshot.
//
// With nodes of older versions, List takes a Snapshot.
func (c *Client) List(ctx context.Context, spec ListSpec) (Result, error) {
	res, err := c.do(ctx, &Op{Kind: core.List, List: &spec, AdmitValues: readLimitOf(ctx)}, nil)
	if listUnsupported(err) {
		return c.listSnapshot(ctx, &spec)
	}
	return res, err
}

// After returns the lowest key that is greater than key. As ListSpec.From it continues a list.
func After(key []byte) []byte { return append(bytes.Clone(key), 0) }

// listUnsupported reports whether a List has failed because a node is too old.
func listUnsupported(err error) bool {
	failed, ok := errors.AsType[*core.Error](err)
	return ok && failed.Rejection == kvpb.Reason_UNSUPPORTED_REQUEST
}

// listSnapshot is List for nodes of older versions.
func (c *Client) listSnapshot(ctx context.Context, spec *ListSpec) (res Result, err error) {
	s, err := c.Snapshot(ctx)
	if err != nil {
		return Result{}, err
	}
	defer s.Close()
	keys, size := spec.Range(), 0
	for p, err := range s.Scan(ctx, keys.CommonPrefix(), spec.Reverse) {
		switch {
		case err != nil:
			return Result{}, err
		case !keys.Contains(p.Key):
			continue
		case spec.CountOnly:
		case spec.Limit > 0 && res.Count == spec.Limit, spec.MaxBytes > 0 && size >= spec.MaxBytes:
			res.More = true
			return res, nil
		default:
			if spec.KeysOnly {
				p.Value = nil
			}
			res.Pairs = append(res.Pairs, Pair{Key: p.Key, Value: p.Value, Version: p.Version})
			size += len(p.Key) + len(p.Value)
		}
		res.Count++
	}
	return res, nil
}

// shortScanPairs and shortScanBytes bound the result that Scan reads with a single List.
const shortScanPairs, shortScanBytes = 999, 512 << 10

// shortScan returns all pairs with a prefix if there are few, with one request for each node
// instead of one for each partition. Otherwise complete is false.
func (c *Client) shortScan(ctx context.Context, prefix []byte) (pairs []Pair, complete bool, err error) {
	spec := &ListSpec{Prefix: prefix, Limit: shortScanPairs, MaxBytes: shortScanBytes, Relaxed: true}
	res, err := c.do(ctx, &Op{Kind: core.List, List: spec}, nil)
	if listUnsupported(err) {
		return nil, false, nil
	}
	if failed, ok := errors.AsType[*Error](err); ok {
		failed.Op = core.Scan.String()
	}
	return res.Pairs, err == nil && !res.More, err
}
