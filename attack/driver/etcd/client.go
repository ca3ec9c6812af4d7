package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
)

var errConflict = driver.Failed(errors.New("a key changed after it was read"), "the comparison of the transaction failed")

type client struct {
	settings *Driver
	conn     *conn
	// lease belongs to the lock that the client holds or may hold, or is nil.
	lease *lease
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
		var e entry
		e, err = c.get(ctx, c.rangeRequest(op.Key))
		result.Found, result.Value = e.modified != 0, e.value
	case driver.Write:
		_, err = c.conn.call(ctx, methodPut, putRequest(op.Key, op.Value))
	case driver.CAS:
		if err = c.commit(ctx, message{}.ifValue(op.Key, op.From).thenPut(op.Key, op.Value)); err == errConflict {
			return result, nil
		}
		result.Applied = err == nil
	case driver.Insert:
		_, err = c.conn.call(ctx, methodPut, putRequest(op.Key+"/"+op.Value, op.Value))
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
func (c *client) rangeRequest(key string) message {
	m := message{}.text(rangeKey, key)
	if c.settings.Reads == Serializable {
		m = m.integer(rangeSerializable, 1)
	}
	return m
}

func (c *client) get(ctx context.Context, request message) (entry, error) {
	response, err := c.conn.call(ctx, methodRange, request)
	if err != nil {
		return entry{}, err
	}
	return single(response)
}

// commit executes a transaction, and returns errConflict if one of its comparisons fails.
func (c *client) commit(ctx context.Context, request message) error {
	response, err := c.conn.call(ctx, methodTxn, request)
	if err == nil && response.get(txnResponseSucceeded).integer == 0 {
		return errConflict
	}
	return err
}

func (c *client) members(ctx context.Context, key string) (values []string, err error) {
	// The character after "/" is "0".
	response, err := c.conn.call(ctx, methodRange, c.rangeRequest(key+"/").text(rangeEnd, key+"0"))
	if err != nil {
		return nil, err
	}
	found, err := entries(response)
	for _, e := range found {
		values = append(values, e.value)
	}
	return values, err
}

func (c *client) count(ctx context.Context, key string) (count, modified int64, err error) {
	e, err := c.get(ctx, c.rangeRequest(key))
	if err != nil || e.modified == 0 {
		return 0, 0, err
	}
	if count, err = strconv.ParseInt(e.value, 10, 64); err != nil {
		return 0, 0, fmt.Errorf("the counter is not an integer: %.80q", e.value)
	}
	return count, e.modified, nil
}

func (c *client) add(ctx context.Context, key string, delta int64) error {
	count, modified, err := c.count(ctx, key)
	if err != nil {
		return driver.Unsent(err)
	}
	return c.commit(ctx, message{}.ifRevision(key, modified).thenPut(key, strconv.FormatInt(count+delta, 10)))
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
		e := snapshot[step.Key]
		switch step.Kind {
		case driver.StepRead:
			steps[i].Values = slices.Collect(strings.FieldsSeq(e.value))
			continue
		case driver.StepAppend:
			e.value += step.Value + " "
		case driver.StepWrite:
			e.value = step.Value + " "
		}
		snapshot[step.Key], written[step.Key] = e, true
	}
	if len(written) == 0 {
		return steps, nil
	}
	var request message
	for _, key := range keys {
		request = request.ifRevision(key, snapshot[key].modified)
		if written[key] {
			request = request.thenPut(key, snapshot[key].value)
		}
	}
	if err := c.commit(ctx, request); err != nil {
		return nil, err
	}
	return steps, nil
}

func (c *client) snapshot(ctx context.Context, keys []string) (map[string]entry, error) {
	var request message
	for _, key := range keys {
		request = request.thenRange(c.rangeRequest(key))
	}
	response, err := c.conn.call(ctx, methodTxn, request)
	if err != nil {
		return nil, err
	}
	reads := response.all(txnResponseResponses)
	if len(reads) != len(keys) {
		return nil, fmt.Errorf("a transaction returned %d responses for %d reads", len(reads), len(keys))
	}
	snapshot := map[string]entry{}
	for i, key := range keys {
		if snapshot[key], err = singleInTxn(reads[i]); err != nil {
			return nil, err
		}
	}
	return snapshot, nil
}
