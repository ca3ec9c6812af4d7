package netswitch

import "net/netip"

// Subnet has the addresses of all devices. Node N has 10.77.0.N, and clients have those from
// 10.77.1.0 on.
var Subnet = netip.MustParsePrefix("10.77.0.0/16")

// clientAddresses is the number of addresses for clients. The last ones include the broadcast
// address, and stay unused.
const clientAddresses = 254 << 8

// NodeAddress returns the address of a node, whose ID is at most 254.
func NodeAddress(id uint64) netip.Addr { return addressAt(uint16(id)) }

// ClientAddress returns an address for the nth client. The addresses repeat after 65,024 clients.
func ClientAddress(n uint64) netip.Addr { return addressAt(uint16(1<<8 + n%clientAddresses)) }

func addressAt(offset uint16) netip.Addr {
	base := Subnet.Addr().As4()
	return netip.AddrFrom4([4]byte{base[0], base[1], byte(offset >> 8), byte(offset)})
}

// NodeAt returns the ID of the node with an address, or relay.Outside.
func NodeAt(address netip.Addr) uint64 {
	if !Subnet.Contains(address) || address.As4()[2] != 0 {
		return 0
	}
	return uint64(address.As4()[3])
}

// isGroup reports whether an address stands for all nodes.
func isGroup(address netip.Addr) bool {
	return address.IsMulticast() || address == addressAt(0xffff) || address == netip.AddrFrom4([4]byte{255, 255, 255, 255})
}
