package netswitch

import (
	"encoding/binary"
	"net/netip"
)

// The layout of IPv4 (RFC 791), TCP (RFC 9293) and UDP (RFC 768).
const (
	ipHeaderBytes  = 20
	tcpHeaderBytes = 20
	udpHeaderBytes = 8
	maxPacketBytes = 1<<16 - 1

	protocolTCP = 6
	protocolUDP = 17

	flagFIN = 0x01
	flagSYN = 0x02
	flagRST = 0x04
	flagACK = 0x10
)

// header has the fields of a packet that the switch looks at.
type header struct {
	// The ports are 0 unless the packet begins with a header of TCP or UDP.
	from, to netip.AddrPort
	// payload is the number of bytes after the headers.
	payload int

	// The other fields are set only for TCP.
	tcp      bool
	flags    byte
	seq, ack uint32
}

// parse decodes the headers of a packet, and reports whether it is a valid IPv4 packet.
func parse(packet []byte) (h header, ok bool) {
	if len(packet) < ipHeaderBytes || packet[0]>>4 != 4 {
		return h, false
	}
	headerBytes := 4 * int(packet[0]&0x0f)
	if headerBytes < ipHeaderBytes || headerBytes > len(packet) {
		return h, false
	}
	body := packet[headerBytes:]
	laterFragment := binary.BigEndian.Uint16(packet[6:])&0x1fff != 0
	h.payload = len(body)
	switch protocol := packet[9]; {
	case laterFragment:
	case protocol == protocolTCP && len(body) >= tcpHeaderBytes:
		h.tcp = true
		h.seq = binary.BigEndian.Uint32(body[4:])
		h.ack = binary.BigEndian.Uint32(body[8:])
		h.flags = body[13]
		h.payload = max(0, len(body)-4*int(body[12]>>4))
	case protocol == protocolUDP && len(body) >= udpHeaderBytes:
		h.payload -= udpHeaderBytes
	}
	var fromPort, toPort uint16
	if h.payload < len(body) {
		fromPort = binary.BigEndian.Uint16(body)
		toPort = binary.BigEndian.Uint16(body[2:])
	}
	h.from = netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[12:16])), fromPort)
	h.to = netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[16:20])), toPort)
	return h, true
}

func (h *header) has(flags byte) bool { return h.flags&flags == flags }

// bareAck reports whether a segment does nothing but acknowledge data.
func (h *header) bareAck() bool {
	return h.has(flagACK) && h.payload == 0 && h.flags&(flagSYN|flagFIN|flagRST) == 0
}

// resetForSender returns the reply of a host that knows nothing of a segment's connection.
func (h *header) resetForSender() []byte {
	if h.has(flagACK) {
		return segment(h.to, h.from, h.ack, 0, flagRST)
	}
	return segment(h.to, h.from, 0, h.seq+1, flagRST|flagACK) // A SYN takes one sequence number.
}

// resetForReceiver returns a reset that takes the place of a segment.
func (h *header) resetForReceiver() []byte { return segment(h.from, h.to, h.seq, 0, flagRST) }

// segment returns a packet with a TCP segment that has no data.
func segment(from, to netip.AddrPort, seq, ack uint32, flags byte) []byte {
	const timeToLive = 64
	packet := make([]byte, ipHeaderBytes+tcpHeaderBytes)
	ip, tcp := packet[:ipHeaderBytes], packet[ipHeaderBytes:]
	ip[0] = 4<<4 | ipHeaderBytes/4
	binary.BigEndian.PutUint16(ip[2:], uint16(len(packet)))
	ip[8] = timeToLive
	ip[9] = protocolTCP
	copy(ip[12:], from.Addr().AsSlice())
	copy(ip[16:], to.Addr().AsSlice())
	binary.BigEndian.PutUint16(ip[10:], checksum(ip, 0))

	binary.BigEndian.PutUint16(tcp, from.Port())
	binary.BigEndian.PutUint16(tcp[2:], to.Port())
	binary.BigEndian.PutUint32(tcp[4:], seq)
	binary.BigEndian.PutUint32(tcp[8:], ack)
	tcp[12] = tcpHeaderBytes / 4 << 4
	tcp[13] = flags
	// The checksum of TCP also covers the two addresses, the protocol and the length.
	binary.BigEndian.PutUint16(tcp[16:], checksum(packet[12:], protocolTCP+tcpHeaderBytes))
	return packet
}

// checksum returns the Internet checksum (RFC 1071) of an even number of bytes and a partial sum.
func checksum(data []byte, sum uint32) uint16 {
	for i := 0; i < len(data); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(data[i:]))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
