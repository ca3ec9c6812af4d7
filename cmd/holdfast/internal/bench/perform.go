package bench

import (
	"context"
	"fmt"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
)

// perform executes an operation of the workload, and returns its result as a history records it.
func perform(ctx context.Context, cl *client.Client, in history.Input) (history.Result, error) {
	op := client.Op{Kind: client.KindGet, Key: []byte(in.Key), Value: []byte(in.Value), ExpectVersion: in.ExpectVersion}
	switch in.Kind {
	case history.Get:
	case history.Put:
		op.Kind = client.KindPut
	case history.Erase:
		op.Kind = client.KindDelete
	case history.PutIfAbsent:
		op.Kind = client.KindPutIfAbsent
	case history.CASVersion:
		op.Kind = client.KindCASVersion
	default:
		panic(fmt.Sprintf("bench: unexpected operation %v", in.Kind))
	}
	res, err := cl.Do(ctx, op)
	if err != nil {
		return history.Result{}, err
	}
	out := history.Result{Partition: res.Partition, Index: res.Index, Node: res.Node}
	switch {
	case in.Kind == history.Erase:
		out.Found = res.Found
	case in.Kind == history.Get, res.ConditionFailed && res.Found:
		out.Found, out.Value, out.Version = res.Found, string(res.Value), res.Version
	case !res.ConditionFailed:
		out.Version, out.Swapped = res.Version, in.Kind.Conditional()
	}
	return out, nil
}
