package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// The first byte of a message is the version of its format: the oldest one that has all its fields,
// so that older versions understand every message they can act on. Unknown versions are refused.
const (
	codecVersion = 2
	// codecQuiesce adds Message.Quiesce.
	codecQuiesce = 3
)

// A message is
//
//	version, type (one byte each), fields, group, from, to, term, then the fields
//	whose bit is set: LogIndex, LogTerm, Commit, HintIndex, HintTerm, Round, Join, and the
//	number of entries followed by them. Reject, Transfer and Quiesce are their bits.
//
// An entry is index, term, kind (one byte), length of the data, data. Numbers
// (fields too) are unsigned varints in their shortest form, and fields that are zero are
// left out, so that every message has exactly one encoding.
const (
	fieldLogIndex = 1 << iota
	fieldLogTerm
	fieldCommit
	fieldHintIndex
	fieldHintTerm
	fieldRound
	fieldEntries
	fieldReject
	fieldTransfer
	fieldJoin
	fieldQuiesce

	fieldsKnown = fieldQuiesce<<1 - 1
)

// minEntryBytes is the size of the smallest encoded entry.
const minEntryBytes = 4

// Errors of decoding, besides those of package canon.
var (
	errVersion = errors.New("unknown version of the message format")
	errMessage = errors.New("malformed message")
	errEntry   = errors.New("malformed entry")
)

// AppendMessage appends the encoding of m to dst.
func AppendMessage(dst []byte, m *Message) []byte {
	var fields uint64
	optional := []uint64{m.LogIndex, m.LogTerm, m.Commit, m.HintIndex, m.HintTerm, m.Round}
	for i, v := range optional {
		if v != 0 {
			fields |= 1 << i
		}
	}
	if len(m.Entries) > 0 {
		fields |= fieldEntries
	}
	if m.Reject {
		fields |= fieldReject
	}
	if m.Transfer {
		fields |= fieldTransfer
	}
	if m.Join != 0 {
		fields |= fieldJoin
	}
	version := byte(codecVersion)
	if m.Quiesce {
		fields |= fieldQuiesce
		version = codecQuiesce
	}
	dst = append(dst, version, byte(m.Type))
	dst = binary.AppendUvarint(dst, fields)
	dst = binary.AppendUvarint(dst, uint64(m.Group))
	dst = binary.AppendUvarint(dst, uint64(m.From))
	dst = binary.AppendUvarint(dst, uint64(m.To))
	dst = binary.AppendUvarint(dst, m.Term)
	for _, v := range optional {
		if v != 0 {
			dst = binary.AppendUvarint(dst, v)
		}
	}
	if m.Join != 0 {
		dst = binary.AppendUvarint(dst, m.Join)
	}
	if len(m.Entries) > 0 {
		dst = binary.AppendUvarint(dst, uint64(len(m.Entries)))
		for i := range m.Entries {
			dst = AppendEntry(dst, &m.Entries[i])
		}
	}
	return dst
}

// AppendEntry appends the encoding of e to dst. The log on disk uses it too.
func AppendEntry(dst []byte, e *Entry) []byte {
	dst = binary.AppendUvarint(dst, e.Index)
	dst = binary.AppendUvarint(dst, e.Term)
	dst = append(dst, byte(e.Kind))
	dst = binary.AppendUvarint(dst, uint64(len(e.Data)))
	return append(dst, e.Data...)
}

// EncodedEntrySize returns how many bytes AppendEntry appends.
func EncodedEntrySize(e *Entry) int {
	return uvarintLen(e.Index) + uvarintLen(e.Term) + 1 + uvarintLen(uint64(len(e.Data))) + len(e.Data)
}

func uvarintLen(v uint64) int { return (bits.Len64(v|1) + 6) / 7 }

// TypeOf returns the type of an encoded message without decoding it, 0 if there is none.
func TypeOf(b []byte) MessageType {
	if len(b) < 2 {
		return 0
	}
	return MessageType(b[1])
}

// DecodeMessage decodes exactly one message. The entries' Data share memory with b: the caller must
// not modify it. Only the form is checked; Receive checks the contents.
func DecodeMessage(b []byte) (Message, error) {
	r := canon.NewReader(b)
	version := r.Byte()
	if r.Err() == nil && version != codecVersion && version != codecQuiesce {
		return Message{}, fmt.Errorf("raft: codec: %w: %d, this version knows %d and %d", errVersion, version, codecVersion, codecQuiesce)
	}
	m := Message{Type: MessageType(r.Byte())}
	fields := r.Number()
	m.Group, m.From, m.To = GroupID(r.Number()), ReplicaID(r.Number()), ReplicaID(r.Number())
	m.Term = r.Number()
	m.Reject, m.Transfer, m.Quiesce = fields&fieldReject != 0, fields&fieldTransfer != 0, fields&fieldQuiesce != 0
	optional(&r, fields, fieldLogIndex, &m.LogIndex)
	optional(&r, fields, fieldLogTerm, &m.LogTerm)
	optional(&r, fields, fieldCommit, &m.Commit)
	optional(&r, fields, fieldHintIndex, &m.HintIndex)
	optional(&r, fields, fieldHintTerm, &m.HintTerm)
	optional(&r, fields, fieldRound, &m.Round)
	optional(&r, fields, fieldJoin, &m.Join)
	if fields&fieldEntries != 0 {
		m.Entries = decodeEntries(&r, m.LogIndex)
	}
	if r.Err() == nil && (m.Type < firstMessage || m.Type > lastMessage || fields > fieldsKnown || m.Quiesce != (version == codecQuiesce)) {
		r.Fail(fmt.Errorf("%w: unknown type %d or fields %#x in version %d", errMessage, m.Type, fields, version))
	}
	if err := r.Done(); err != nil {
		return Message{}, fmt.Errorf("raft: codec: %w", err)
	}
	return m, nil
}

func optional(r *canon.Reader, fields, bit uint64, v *uint64) {
	if fields&bit == 0 {
		return
	}
	if *v = r.Number(); *v == 0 {
		r.Fail(fmt.Errorf("%w: a zero field is not omitted", errMessage))
	}
}

// decodeEntries reads the entries of an append after index prev.
func decodeEntries(r *canon.Reader, prev uint64) []Entry {
	n := r.Number()
	if r.Err() == nil && (n == 0 || n > uint64(len(r.Rest()))/minEntryBytes) {
		r.Fail(fmt.Errorf("%w: %d entries in %d bytes", errMessage, n, len(r.Rest())))
	}
	if r.Err() != nil {
		return nil
	}
	entries := make([]Entry, n)
	for i := range entries {
		decodeEntry(r, &entries[i])
		prev++
		if r.Err() == nil && entries[i].Index != prev {
			r.Fail(fmt.Errorf("%w: entry %d instead of %d", errMessage, entries[i].Index, prev))
		}
		if r.Err() != nil {
			return nil
		}
	}
	return entries
}

func decodeEntry(r *canon.Reader, e *Entry) {
	e.Index, e.Term, e.Kind = r.Number(), r.Number(), EntryKind(r.Byte())
	n := r.Number()
	if r.Err() == nil && (n > MaxEntryBytes || e.Kind > EntryConfig) {
		r.Fail(fmt.Errorf("%w: kind %d, %d bytes of data", errEntry, e.Kind, n))
	}
	if n > 0 {
		e.Data = r.Bytes(n)
	}
}

// DecodeEntry decodes the entry at the start of b and returns what follows it. The entry's Data
// shares memory with b: the caller must not modify it.
func DecodeEntry(b []byte) (e Entry, rest []byte, err error) {
	r := canon.NewReader(b)
	decodeEntry(&r, &e)
	if err := r.Err(); err != nil {
		return Entry{}, nil, fmt.Errorf("raft: codec: %w", err)
	}
	return e, r.Rest(), nil
}
