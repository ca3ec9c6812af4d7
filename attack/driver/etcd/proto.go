package etcd

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
)

// The methods that the driver calls.
const (
	methodRange     = "/etcdserverpb.KV/Range"
	methodPut       = "/etcdserverpb.KV/Put"
	methodTxn       = "/etcdserverpb.KV/Txn"
	methodGrant     = "/etcdserverpb.Lease/LeaseGrant"
	methodRevoke    = "/etcdserverpb.Lease/LeaseRevoke"
	methodKeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive"
	methodStatus    = "/etcdserverpb.Maintenance/Status"
	methodLock      = "/v3lockpb.Lock/Lock"
	methodUnlock    = "/v3lockpb.Lock/Unlock"
)

// The numbers of the fields, named after their messages in etcd's rpc.proto, kv.proto and
// v3lock.proto.
const (
	rangeKey, rangeEnd, rangeSerializable                    = 1, 2, 7
	rangeLimit, rangeRevision                                = 3, 4
	responseHeader, headerMemberID, headerRevision           = 1, 2, 3
	rangeResponseKVs, rangeResponseMore                      = 2, 3
	statusResponseLeader                                     = 4
	kvKey                                                    = 1
	kvCreateRevision, kvModRevision, kvValue                 = 2, 3, 5
	putKey, putValue                                         = 1, 2
	compareTarget, compareKey, compareRevision, compareValue = 2, 3, 6, 7
	opRange, opPut                                           = 1, 2
	txnCompare, txnSuccess                                   = 1, 2
	txnResponseSucceeded, txnResponseResponses               = 2, 3
	grantTTL, grantResponseID                                = 1, 2
	leaseID                                                  = 1
	lockName, lockLease, lockResponseKey                     = 1, 2, 2
	unlockKey                                                = 1
)

// The values of the field compareTarget.
const targetModRevision, targetValue = 2, 3

// maxFields bounds the memory for a decoded message, together with maxResponse.
const maxFields = 1 << 20

var errMalformed = errors.New("the response is not a valid protobuf message, or has too many fields")

// message is an encoded protobuf message. Its methods append a field.
type message []byte

func (m message) integer(n protowire.Number, v int64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, n, protowire.VarintType), uint64(v))
}

func (m message) text(n protowire.Number, v string) message {
	return protowire.AppendString(protowire.AppendTag(m, n, protowire.BytesType), v)
}

func (m message) nested(n protowire.Number, v message) message { return m.text(n, string(v)) }

type field struct {
	number  protowire.Number
	integer int64
	bytes   message
}

// fields is a decoded message.
type fields []field

func (m message) decode() (fields, error) {
	var out fields
	for len(m) > 0 {
		number, kind, n := protowire.ConsumeField(m)
		if n < 0 || len(out) == maxFields {
			return nil, errMalformed
		}
		_, _, tag := protowire.ConsumeTag(m)
		f := field{number: number}
		switch kind {
		case protowire.VarintType:
			v, _ := protowire.ConsumeVarint(m[tag:])
			f.integer = int64(v)
		case protowire.BytesType:
			f.bytes, _ = protowire.ConsumeBytes(m[tag:])
		}
		out, m = append(out, f), m[n:]
	}
	return out, nil
}

// get returns the last field with a number, or a field with the default values.
func (fs fields) get(n protowire.Number) (last field) {
	for _, f := range fs {
		if f.number == n {
			last = f
		}
	}
	return last
}

// all returns the elements of a repeated field of messages.
func (fs fields) all(n protowire.Number) (elements []message) {
	for _, f := range fs {
		if f.number == n {
			elements = append(elements, f.bytes)
		}
	}
	return elements
}

// entry is the state of a key. The revisions of a missing key are 0.
type entry struct {
	value             string
	created, modified int64
}

// entries decodes the keys of a RangeResponse.
func entries(response fields) ([]entry, error) {
	var out []entry
	for _, m := range response.all(rangeResponseKVs) {
		kv, err := m.decode()
		if err != nil {
			return nil, err
		}
		out = append(out, entry{string(kv.get(kvValue).bytes), kv.get(kvCreateRevision).integer, kv.get(kvModRevision).integer})
	}
	return out, nil
}

// single decodes the RangeResponse for one key.
func single(response fields) (entry, error) {
	found, err := entries(response)
	if len(found) == 0 {
		return entry{}, err
	}
	return found[0], nil
}

// singleInTxn decodes the ResponseOp for a read of one key.
func singleInTxn(m message) (entry, error) {
	op, err := m.decode()
	if err != nil {
		return entry{}, err
	}
	response, err := op.get(opRange).bytes.decode()
	if err != nil {
		return entry{}, err
	}
	return single(response)
}

func putRequest(key, value string) message { return message{}.text(putKey, key).text(putValue, value) }

// ifValue, ifRevision, thenPut and thenRange extend a TxnRequest.

func (m message) ifValue(key, value string) message {
	return m.nested(txnCompare, message{}.integer(compareTarget, targetValue).text(compareKey, key).text(compareValue, value))
}

func (m message) ifRevision(key string, modified int64) message {
	return m.nested(txnCompare, message{}.integer(compareTarget, targetModRevision).text(compareKey, key).integer(compareRevision, modified))
}

func (m message) thenPut(key, value string) message {
	return m.nested(txnSuccess, message{}.nested(opPut, putRequest(key, value)))
}

func (m message) thenRange(request message) message {
	return m.nested(txnSuccess, message{}.nested(opRange, request))
}
