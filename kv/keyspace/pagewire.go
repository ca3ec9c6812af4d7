package keyspace

import (
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// The keys of a page are encoded once, when they are read from the engine, and reach the client in
// that form. These are the numbers of the fields that lead to them.
const (
	fieldReplyOp = 4
	// fieldRange is the RangeResponse in both a ResponseOp and a RangeStreamResponse.
	fieldRange = 1
	fieldKvs   = 2
	fieldCount = 4

	fieldKey            = 1
	fieldCreateRevision = 2
	fieldModRevision    = 3
	fieldVersion        = 4
	fieldValue          = 5
	fieldLease          = 6
)

// replyRoom is enough for the other fields of most replies, so that adding them copies nothing.
const replyRoom = 256

// tagOf returns the tag of a field. It takes one byte, because all numbers are below 16.
func tagOf(field protowire.Number, kind protowire.Type) byte { return byte(field)<<3 | byte(kind) }

func sizeOfBytes(length int) int { return 1 + protowire.SizeBytes(length) }

func sizeOfNumber(n int64) int {
	if n == 0 {
		return 0
	}
	return 1 + protowire.SizeVarint(uint64(n))
}

// appendLength begins a field that has bytes or a message.
func appendLength(dst []byte, field protowire.Number, length int) []byte {
	return binary.AppendUvarint(append(dst, tagOf(field, protowire.BytesType)), uint64(length))
}

func appendNumber(dst []byte, field protowire.Number, n int64) []byte {
	if n == 0 {
		return dst
	}
	return binary.AppendUvarint(append(dst, tagOf(field, protowire.VarintType)), uint64(n))
}

// encodedSize returns the size of the version as an etcdpb.KeyValue.
func (h *keyHead) encodedSize() int {
	size := sizeOfBytes(len(h.key)) + sizeOfNumber(h.create) + sizeOfNumber(h.at.revision) + sizeOfNumber(h.version) + sizeOfNumber(h.lease)
	if h.size > 0 {
		size += sizeOfBytes(int(h.size))
	}
	return size
}

// encodePage returns the field op of the reply with a page. It may change keys.
func (k *space) encodePage(keys []keyHead, count int64, keysOnly bool) ([]byte, error) {
	size := sizeOfNumber(count)
	for i := range keys {
		if keysOnly { // As in etcd 3.7, that leaves out the lease too.
			keys[i].size = 0
			keys[i].lease = 0
		}
		size += sizeOfBytes(keys[i].encodedSize())
	}
	dst := make([]byte, 0, sizeOfBytes(sizeOfBytes(size))+replyRoom)
	dst = appendLength(dst, fieldReplyOp, sizeOfBytes(size))
	dst = appendLength(dst, fieldRange, size)

	// The values are stored in another order than their keys, so each gets a gap at first.
	gaps := make([]int, len(keys))
	for i := range keys {
		h := &keys[i]
		dst = appendLength(dst, fieldKvs, h.encodedSize())
		dst = append(appendLength(dst, fieldKey, len(h.key)), h.key...)
		dst = appendNumber(dst, fieldCreateRevision, h.create)
		dst = appendNumber(dst, fieldModRevision, h.at.revision)
		dst = appendNumber(dst, fieldVersion, h.version)
		if h.size > 0 {
			dst = appendLength(dst, fieldValue, int(h.size))
		}
		gaps[i] = len(dst)
		dst = dst[:len(dst)+int(h.size)]
		dst = appendNumber(dst, fieldLease, h.lease)
	}
	dst = appendNumber(dst, fieldCount, count)
	if keysOnly {
		return dst, nil
	}
	if err := k.eachValue(keys, true, func(i int, value []byte) { copy(dst[gaps[i]:], value) }); err != nil {
		return nil, err
	}
	return dst, nil
}

// EncodedKeys are the fields kvs of an encoded etcdpb.RangeResponse.
type EncodedKeys []byte

// first returns at most limit keys from the beginning, and their number. It stops at anything that
// is not a key.
func (e EncodedKeys) first(limit int64) (keys EncodedKeys, n int64) {
	size := 0
	for ; n < limit; n++ {
		_, length := consumeMessage(e[size:], fieldKvs)
		if length < 0 {
			break
		}
		size += length
	}
	return e[:size:size], n
}

// consumeMessage returns the message in the given field at the beginning of b, and the length of
// the field, which is negative if b begins with something else.
func consumeMessage(b []byte, field protowire.Number) (message []byte, length int) {
	if len(b) == 0 || b[0] != tagOf(field, protowire.BytesType) {
		return nil, -1
	}
	message, length = protowire.ConsumeBytes(b[1:])
	if length < 0 {
		return nil, length
	}
	return message, 1 + length
}

var merging = proto.UnmarshalOptions{Merge: true}

var errMalformedReply = errors.New("the reply of a keyspace is malformed")

// DecodePage decodes the reply to a query for a page, except for its keys. Those share memory with
// encoded.
func DecodePage(encoded []byte) (reply *etcdpb.Reply, keys EncodedKeys, err error) {
	reply = &etcdpb.Reply{}
	before, op, after := cutMessage(encoded, fieldReplyOp)
	if op == nil {
		return reply, nil, proto.Unmarshal(encoded, reply)
	}
	page, length := consumeMessage(op, fieldRange)
	if length != len(op) {
		return nil, nil, errMalformedReply
	}
	keys, _ = EncodedKeys(page).first(never)
	rest := &etcdpb.RangeResponse{}
	reply.Op = &etcdpb.ResponseOp{ResponseRange: rest}
	err = errors.Join(merging.Unmarshal(before, reply), merging.Unmarshal(page[len(keys):], rest), merging.Unmarshal(after, reply))
	if err != nil || len(rest.Kvs) > 0 {
		return nil, nil, errors.Join(errMalformedReply, err)
	}
	return reply, keys, nil
}

// cutMessage returns the first message in the given field, which is nil if there is none, and the
// fields around it. Releases differ in the order of the fields.
func cutMessage(b []byte, field protowire.Number) (before, message, after []byte) {
	for at := 0; at < len(b); {
		if message, length := consumeMessage(b[at:], field); length >= 0 {
			return b[:at], message, b[at+length:]
		}
		_, _, length := protowire.ConsumeField(b[at:])
		if length < 0 {
			break
		}
		at += length
	}
	return b, nil, nil
}

// EncodedRange is an etcdpb.RangeResponse with keys that are already encoded.
type EncodedRange struct {
	// Rest has all other fields. It only has keys if Keys is empty.
	Rest *etcdpb.RangeResponse
	Keys []EncodedKeys
}

// Size returns the size of the encoding.
func (r EncodedRange) Size() int {
	size := proto.Size(r.Rest)
	for _, keys := range r.Keys {
		size += len(keys)
	}
	return size
}

// Encode returns the encoding of the response in several parts.
func (r EncodedRange) Encode() ([][]byte, error) {
	rest, err := proto.Marshal(r.Rest)
	parts := append(make([][]byte, 0, 1+len(r.Keys)), rest)
	for _, keys := range r.Keys {
		parts = append(parts, keys)
	}
	return parts, err
}

// EncodeStreamed is Encode for an etcdpb.RangeStreamResponse that contains the response.
func (r EncodedRange) EncodeStreamed() ([][]byte, error) {
	parts, err := r.Encode()
	return append([][]byte{appendLength(nil, fieldRange, r.Size())}, parts...), err
}

// Decode returns the whole response.
func (r EncodedRange) Decode() (*etcdpb.RangeResponse, error) {
	resp := proto.CloneOf(r.Rest)
	for _, keys := range r.Keys {
		if err := merging.Unmarshal(keys, resp); err != nil {
			return nil, err
		}
	}
	return resp, nil
}

// Cut removes the first n keys and returns them, if the response has more than that.
func (r *EncodedRange) Cut(n int64) (first EncodedRange, ok bool) {
	first.Rest = &etcdpb.RangeResponse{}
	if int64(len(r.Rest.Kvs)) > n {
		first.Rest.Kvs = r.Rest.Kvs[:n]
		r.Rest.Kvs = r.Rest.Kvs[n:]
		return first, true
	}
	for i, keys := range r.Keys {
		part, taken := keys.first(n)
		first.Keys = append(first.Keys, part)
		n -= taken
		if len(part) < len(keys) {
			r.Keys = r.Keys[i:]
			r.Keys[0] = keys[len(part):]
			return first, true
		}
	}
	return EncodedRange{}, false
}
