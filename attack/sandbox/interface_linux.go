//go:build amd64 || arm64

package sandbox

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"unsafe"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The guard creates both ends of a veth pair in the program's namespace, and the caller has a
// packet socket on the far end. A TUN device would be simpler, but containers and some systems do
// not let ordinary users open /dev/net/tun.
const (
	nearEnd = "eth0"
	farEnd  = "switch"
	// interfaceMTU is the largest possible, so that no datagram is fragmented. segmentBytes keeps
	// the segments of TCP at the size that they have in a data center.
	interfaceMTU = 1<<16 - 1
	segmentBytes = 8960
	// sharedTable is the routing table that sends packets for 127.0.0.1 to the interface.
	sharedTable = 100
	// receiveBufferBytes holds the packets that the caller has not read yet. The kernel lowers it to
	// net.core.rmem_max.
	receiveBufferBytes = 4 << 20
)

var (
	loopback  = netip.MustParsePrefix("127.0.0.1/32")
	multicast = netip.MustParsePrefix("224.0.0.0/4")
)

// hardwareAddress returns the MAC address of the near end. Servers derive their IDs from it.
func (i *Interface) hardwareAddress() net.HardwareAddr {
	const locallyAdministered = 0x02
	return append(net.HardwareAddr{locallyAdministered, 0}, i.Address.Addr().AsSlice()...)
}

// create sets up the interface in the guard's namespace, and returns the caller's socket.
func (i *Interface) create() (socket int, err error) {
	near, far, err := i.createPair()
	if err != nil {
		return -1, fmt.Errorf("creating a veth pair: %w", err)
	}
	if i.Shared != nil {
		err = i.Shared.configure(near)
	} else {
		err = i.configureHost(near)
	}
	if err != nil {
		return -1, err
	}
	if socket, err = openPacketSocket(far); err != nil {
		return -1, fmt.Errorf("opening a packet socket: %w", err)
	}
	return socket, nil
}

func (i *Interface) createPair() (near, far netlink.Link, err error) {
	attributes := netlink.NewLinkAttrs()
	attributes.Name = nearEnd
	attributes.MTU = interfaceMTU
	attributes.HardwareAddr = i.hardwareAddress()
	pair := netlink.NewVeth(attributes)
	pair.PeerName = farEnd
	if err := netlink.LinkAdd(pair); err != nil {
		return nil, nil, err
	}
	if far, err = netlink.LinkByName(farEnd); err != nil {
		return nil, nil, err
	}
	// Without ARP, packets are addressed to the near end itself, so the kernel ignores them at the
	// far end.
	if err := netlink.LinkSetARPOff(pair); err != nil {
		return nil, nil, err
	}
	if err := computeChecksums(); err != nil {
		return nil, nil, err
	}
	// The near end comes up last, since it can send at once only if it has a carrier by then.
	if err := netlink.LinkSetUp(far); err != nil {
		return nil, nil, err
	}
	return pair, far, netlink.LinkSetUp(pair)
}

// computeChecksums turns off the offloading of checksums, and with it that of segmentation. The
// packets at the far end are then complete.
func computeChecksums() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(fd)
	// These are struct ethtool_value and struct ifreq.
	setting := struct{ command, value uint32 }{command: unix.ETHTOOL_STXCSUM}
	request := struct {
		name [unix.IFNAMSIZ]byte
		data unsafe.Pointer
		_    [16]byte
	}{data: unsafe.Pointer(&setting)}
	copy(request.name[:], nearEnd)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&request))); errno != 0 {
		return os.NewSyscallError("ethtool", errno)
	}
	return nil
}

// configureHost gives the namespace its address and its names. There is no default route, so an
// attempt to reach anything else fails at once.
func (i *Interface) configureHost(link netlink.Link) error {
	if err := netlink.AddrAdd(link, &netlink.Addr{IPNet: ipNet(i.Address), Flags: unix.IFA_F_NOPREFIXROUTE}); err != nil {
		return fmt.Errorf("adding the address %v: %w", i.Address, err)
	}
	for _, to := range []netip.Prefix{i.Address.Masked(), multicast} {
		if err := addRoute(link, unix.RT_TABLE_MAIN, i.Address.Addr(), to); err != nil {
			return err
		}
	}
	if err := unix.Sethostname([]byte(i.Hostname)); err != nil {
		return os.NewSyscallError("sethostname", err)
	}
	if err := unix.Mount(i.HostsFile, "/etc/hosts", "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mounting /etc/hosts: %w", err)
	}
	// Containers often forbid this, and few servers need a port below 1024.
	_ = setSysctl("ip_unprivileged_port_start", "0")
	return nil
}

// configure routes the packets for the other programs' ports of 127.0.0.1 to the interface.
func (s *SharedLoopback) configure(link netlink.Link) error {
	var reserved []string
	for _, port := range append(s.Own, s.Others...) {
		reserved = append(reserved, strconv.Itoa(int(port)))
	}
	for _, setting := range [][2]string{
		{"conf/" + nearEnd + "/route_localnet", "1"},
		{"conf/" + nearEnd + "/accept_local", "1"},
		{"conf/" + nearEnd + "/rp_filter", "0"},
		{"conf/all/rp_filter", "0"},
		{"ip_local_port_range", fmt.Sprint(s.Ephemeral.First, s.Ephemeral.Last)},
		{"ip_local_reserved_ports", strings.Join(reserved, ",")},
	} {
		if err := setSysctl(setting[0], setting[1]); err != nil {
			return err
		}
	}
	if err := addRoute(link, sharedTable, loopback.Addr(), loopback); err != nil {
		return err
	}
	// The rule for local addresses has the priority 0, and must give way to those for the ports.
	rules := []*netlink.Rule{newRule(2, unix.RT_TABLE_LOCAL)}
	for _, port := range s.Others {
		rules = append(rules, outgoingRule(nil, PortRange{port, port}))
	}
	for _, port := range s.Own {
		for _, ephemeral := range s.OthersEphemeral {
			rules = append(rules, outgoingRule(netlink.NewRulePortRange(port, port), ephemeral))
		}
	}
	for _, rule := range rules {
		if err := netlink.RuleAdd(rule); err != nil {
			return fmt.Errorf("adding a routing rule: %w", err)
		}
	}
	if err := netlink.RuleDel(newRule(0, unix.RT_TABLE_LOCAL)); err != nil {
		return fmt.Errorf("removing a routing rule: %w", err)
	}
	return nil
}

func newRule(priority, table int) *netlink.Rule {
	rule := netlink.NewRule()
	rule.Priority = priority
	rule.Table = table
	return rule
}

// outgoingRule selects the packets that the namespace itself sends to some ports.
func outgoingRule(from *netlink.RulePortRange, to PortRange) *netlink.Rule {
	rule := newRule(1, sharedTable)
	rule.IifName = "lo"
	rule.Sport = from
	rule.Dport = netlink.NewRulePortRange(to.First, to.Last)
	return rule
}

func addRoute(link netlink.Link, table int, from netip.Addr, to netip.Prefix) error {
	err := netlink.RouteAdd(&netlink.Route{
		LinkIndex: link.Attrs().Index, Table: table, Src: from.AsSlice(), Dst: ipNet(to), Scope: netlink.SCOPE_LINK, AdvMSS: segmentBytes,
	})
	if err != nil {
		return fmt.Errorf("adding the route to %v: %w", to, err)
	}
	return nil
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

func setSysctl(name, value string) error {
	return os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value+"\n"), 0)
}
