package envelope

import (
	"encoding/binary"

	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// AppendComplaint appends a payload of KindComplaint.
func AppendComplaint(dst []byte, c *placement.Complaint) []byte {
	dst = appendNumbers(dst, KindComplaint, c.Store, uint64(c.Own), uint64(len(c.Unreachable)))
	for _, id := range c.Unreachable {
		dst = binary.AppendUvarint(dst, id)
	}
	return dst
}

func decodeComplaint(r *canon.Reader) placement.Complaint {
	c := placement.Complaint{Store: r.Number(), Own: placement.Obstacle(r.Upto(uint64(placement.Stalled)))}
	for range r.Upto(placement.MaxNodes) {
		c.Unreachable = append(c.Unreachable, r.Number())
	}
	return c
}

// AppendPing appends a payload of KindPing, or of KindPong if it is the response.
func AppendPing(dst []byte, response bool) []byte {
	if response {
		return appendHeader(dst, KindPong)
	}
	return appendHeader(dst, KindPing)
}

// AppendRoom appends a payload of KindRoom.
func AppendRoom(dst []byte, r placement.Room) []byte {
	return appendNumbers(dst, KindRoom, r.Store, r.Bytes)
}
