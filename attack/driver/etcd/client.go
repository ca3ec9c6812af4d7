package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

var errConflict = driver.Failed(errors.New("a key changed after it was read"), "the comparison of the transaction failed")

type client struct {
	settings *Driver
	conn     *conn
	// lease belongs to the lock that the client holds or may hold, or is nil.
	lease *lease
	// spoiled counts the invalid writes.
	spoiled int
}

func (c *client) Close() error {
	if c.lease != nil {
		c.lease.stop()
	}
	c.conn.close()
	return nil
}

func (c *client) Do(ctx context.Context, op driver.Op) (result driver.Result, err error) {
	switch op.Kind {
	case driver.Read:
		var kv *etcdpb.KeyValue
		kv, err = c.get(ctx, c.rangeRequest(op.Key))
		result.Found = kv.GetModRevision() != 0
		result.Value = string(kv.GetValue())
	case driver.Write:
		err = c.conn.call(ctx, methodPut, putRequest(op.Key, op.Value), &etcdpb.Empty{})
	case driver.CAS:
		if err = c.putIf(ctx, hasValue(op.Key, op.From), op.Value); err == errConflict {
			return result, nil
		}
		result.Applied = err == nil
	case driver.Dequeue:
		result.Value, result.Found, err = c.dequeue(ctx, op.Key)
	case driver.Insert, driver.Enqueue:
		err = c.conn.call(ctx, methodPut, putRequest(op.Key+"/"+op.Value, op.Value), &etcdpb.Empty{})
	case driver.Members:
		result.Values, err = c.members(ctx, op.Key)
	case driver.Add:
		err = c.add(ctx, op.Key, op.Delta)
	case driver.Count:
		result.Count, _, err = c.count(ctx, op.Key)
	case driver.Txn:
		result.Steps, err = c.txn(ctx, op.Steps)
	case driver.Acquire:
		result, err = c.acquire(ctx, op.Key)
	case driver.Release:
		err = c.release(ctx)
	case rpc.Etcd:
		result.Custom, err = c.conn.perform(ctx, op.Custom.(rpc.Request))
	default:
		err = driver.Fatalf("the driver etcd cannot perform the operation %q", op.Kind)
	}
	return result, err
}

// rangeRequest returns the request for a read with the consistency of the setting reads.
func (c *client) rangeRequest(key string) *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{Key: []byte(key), Serializable: c.settings.Reads == Serializable}
}

func putRequest(key, value string) *etcdpb.PutRequest {
	return &etcdpb.PutRequest{Key: []byte(key), Value: []byte(value)}
}

func hasValue(key, value string) *etcdpb.Compare {
	c := &etcdpb.Compare{Target: etcdpb.Compare_VALUE, Key: []byte(key), Value: []byte(value)}
	if value == "" {
		sendZero(c, "value", protowire.BytesType)
	}
	return c
}

func hasRevision(key string, modified int64) *etcdpb.Compare {
	c := &etcdpb.Compare{Target: etcdpb.Compare_MOD, Key: []byte(key), ModRevision: modified}
	if modified == 0 {
		sendZero(c, "mod_revision", protowire.VarintType)
	}
	return c
}

// sendZero makes the encoder send a field's zero value, which it would omit. In etcd's definition
// the field is part of a oneof, so its clients send it.
func sendZero(c *etcdpb.Compare, field protoreflect.Name, wire protowire.Type) {
	m := c.ProtoReflect()
	tag := protowire.AppendTag(nil, m.Descriptor().Fields().ByName(field).Number(), wire)
	m.SetUnknown(append(tag, 0))
}

// single returns the key of a response. A missing key has the revisions 0.
func single(response *etcdpb.RangeResponse) *etcdpb.KeyValue {
	if len(response.GetKvs()) == 0 {
		return &etcdpb.KeyValue{}
	}
	return response.Kvs[0]
}

func (c *client) get(ctx context.Context, request *etcdpb.RangeRequest) (*etcdpb.KeyValue, error) {
	response := &etcdpb.RangeResponse{}
	if err := c.conn.call(ctx, methodRange, request, response); err != nil {
		return nil, err
	}
	return single(response), nil
}

// commit executes a transaction, and returns errConflict if one of its comparisons fails.
func (c *client) commit(ctx context.Context, request *etcdpb.TxnRequest) error {
	response := &etcdpb.TxnResponse{}
	err := c.conn.call(ctx, methodTxn, request, response)
	if err == nil && !response.Succeeded {
		return errConflict
	}
	return err
}

// putIf commits a put of the key of a comparison.
func (c *client) putIf(ctx context.Context, condition *etcdpb.Compare, value string) error {
	put := &etcdpb.RequestOp{RequestPut: putRequest(string(condition.Key), value)}
	return c.commit(ctx, &etcdpb.TxnRequest{Compare: []*etcdpb.Compare{condition}, Success: []*etcdpb.RequestOp{put}})
}

// elementsRequest returns the request for the elements of a set or a queue.
func (c *client) elementsRequest(key string) *etcdpb.RangeRequest {
	request := c.rangeRequest(key + "/")
	request.RangeEnd = []byte(key + "0") // The character after "/" is "0".
	return request
}

// dequeue reads the oldest element, and deletes it unless another client was quicker.
func (c *client) dequeue(ctx context.Context, key string) (value string, found bool, err error) {
	request := c.elementsRequest(key)
	request.SortTarget, request.SortOrder, request.Limit = etcdpb.RangeRequest_CREATE, etcdpb.RangeRequest_ASCEND, 1
	first, err := c.get(ctx, request)
	if err != nil || first.ModRevision == 0 {
		return "", false, driver.Unsent(err)
	}
	err = c.commit(ctx, &etcdpb.TxnRequest{
		Compare: []*etcdpb.Compare{hasRevision(string(first.Key), first.ModRevision)},
		Success: []*etcdpb.RequestOp{{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: first.Key}}},
	})
	return string(first.Value), err == nil, err
}

func (c *client) members(ctx context.Context, key string) (values []string, err error) {
	request := c.elementsRequest(key)
	response := &etcdpb.RangeResponse{}
	if err := c.conn.call(ctx, methodRange, request, response); err != nil {
		return nil, err
	}
	for _, kv := range response.Kvs {
		values = append(values, string(kv.Value))
	}
	return values, nil
}

func (c *client) count(ctx context.Context, key string) (count, modified int64, err error) {
	kv, err := c.get(ctx, c.rangeRequest(key))
	if err != nil || kv.ModRevision == 0 {
		return 0, 0, err
	}
	if count, err = strconv.ParseInt(string(kv.Value), 10, 64); err != nil {
		return 0, 0, fmt.Errorf("the counter is not an integer: %.80q", kv.Value)
	}
	return count, kv.ModRevision, nil
}

func (c *client) add(ctx context.Context, key string, delta int64) error {
	count, modified, err := c.count(ctx, key)
	if err != nil {
		return driver.Unsent(err)
	}
	return c.putIf(ctx, hasRevision(key, modified), strconv.FormatInt(count+delta, 10))
}

// txn reads all keys at one revision, evaluates the steps, and commits their writes (ETCDAPI-2). A
// list is stored as its elements, separated by spaces.
func (c *client) txn(ctx context.Context, steps []driver.Step) ([]driver.Step, error) {
	var keys []string
	for _, step := range steps {
		keys = append(keys, step.Key)
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	snapshot, err := c.snapshot(ctx, keys)
	if err != nil {
		return nil, driver.Unsent(err)
	}
	steps = slices.Clone(steps)
	written := map[string]bool{}
	for i, step := range steps {
		kv := snapshot[step.Key]
		switch step.Kind {
		case driver.StepRead:
			steps[i].Values = slices.Collect(strings.FieldsSeq(string(kv.Value)))
			continue
		case driver.StepAppend:
			kv.Value = append(kv.Value, step.Value+" "...)
		case driver.StepWrite:
			kv.Value = []byte(step.Value + " ")
		}
		written[step.Key] = true
	}
	if len(written) == 0 {
		return steps, nil
	}
	request := &etcdpb.TxnRequest{}
	for _, key := range keys {
		request.Compare = append(request.Compare, hasRevision(key, snapshot[key].ModRevision))
		if written[key] {
			request.Success = append(request.Success, &etcdpb.RequestOp{RequestPut: putRequest(key, string(snapshot[key].Value))})
		}
	}
	if err := c.commit(ctx, request); err != nil {
		return nil, err
	}
	return steps, nil
}

func (c *client) snapshot(ctx context.Context, keys []string) (map[string]*etcdpb.KeyValue, error) {
	request := &etcdpb.TxnRequest{}
	for _, key := range keys {
		request.Success = append(request.Success, &etcdpb.RequestOp{RequestRange: c.rangeRequest(key)})
	}
	response := &etcdpb.TxnResponse{}
	if err := c.conn.call(ctx, methodTxn, request, response); err != nil {
		return nil, err
	}
	reads := response.Responses
	if len(reads) != len(keys) {
		return nil, fmt.Errorf("a transaction returned %d responses for %d reads", len(reads), len(keys))
	}
	snapshot := map[string]*etcdpb.KeyValue{}
	for i, key := range keys {
		snapshot[key] = single(reads[i].ResponseRange)
	}
	return snapshot, nil
}
