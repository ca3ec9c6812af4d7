package cluster

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// Silent returns the nodes that have neither sent data to another node nor received any. It
// requires CheckLinks.
func (c *Cluster) Silent() []uint64 {
	return slices.DeleteFunc(c.Members(), func(id uint64) bool {
		return slices.ContainsFunc(c.Members(), func(other uint64) bool {
			return other != id && c.Effects(relay.Link{From: id, To: other}, relay.Link{From: other, To: id}).Passed > 0
		})
	})
}

// Unreachable returns the TCP and UDP ports at which a running node listens, but which the other
// nodes cannot reach. It returns none if the network is Proxy.
func (c *Cluster) Unreachable(id uint64) (ports []uint16) {
	n := c.nodes[id-1]
	if c.cfg.Network == Proxy {
		return nil
	}
	for _, address := range c.listenersOf(n) {
		reachable := slices.Contains(n.numbers, address.Port()) || c.cfg.Network == Hosts && !address.Addr().IsLoopback()
		if !reachable {
			ports = append(ports, address.Port())
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// listenersOf returns the addresses at which somebody listens in the network namespace of a node.
func (c *Cluster) listenersOf(n *node) (addresses []netip.AddrPort) {
	l := c.lifeOf(n)
	if l == nil {
		return nil
	}
	if c.cfg.Machines != nil {
		return c.cfg.Machines.Listeners(n.ID)
	}
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", l.group.PID(), table)) // The node may have just exited.
		addresses = append(addresses, listeners(string(text))...)
	}
	return addresses
}

// listeners returns the local addresses of the sockets without a peer in a table such as
// /proc/net/tcp.
func listeners(table string) (addresses []netip.AddrPort) {
	for line := range strings.Lines(table) {
		// The fields begin with a number, the local address and the remote address.
		fields := strings.Fields(line)
		if len(fields) < 3 || !strings.HasSuffix(fields[2], ":0000") {
			continue
		}
		hostText, portText, _ := strings.Cut(fields[1], ":")
		words, _ := hex.DecodeString(hostText)
		// The kernel prints each four bytes as one number in the machine's byte order.
		var host []byte
		for ; len(words) >= 4; words = words[4:] {
			host = binary.NativeEndian.AppendUint32(host, binary.BigEndian.Uint32(words))
		}
		ip, valid := netip.AddrFromSlice(host)
		port, err := strconv.ParseUint(portText, 16, 16)
		if valid && err == nil {
			addresses = append(addresses, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
		}
	}
	return addresses
}
