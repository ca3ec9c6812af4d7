package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/clock"
	"github.com/holdfastdb/holdfast/attack/netswitch"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// Capability is a feature that depends on the machine.
type Capability struct {
	Name string
	// Err is nil if the feature works. Otherwise Fix says what to do.
	Err error
	Fix string
}

// explain returns nil if the feature works, and otherwise the reason together with the fix.
func (c Capability) explain() error {
	if c.Err == nil {
		return nil
	}
	return fmt.Errorf("%w\n%s", c.Err, c.Fix)
}

// Doctor tries each feature that depends on the machine.
func Doctor() []Capability {
	return []Capability{processes(), hosts(), namespaces(), proxyLinks(), powerLoss(), clocks()}
}

// Networks returns the names of all kinds of networks.
func Networks() []string { return []string{string(Hosts), string(Namespaces), string(Proxy)} }

// Check returns nil if a cluster with this kind of network can run on this machine. Otherwise the
// error says what to do. The empty Network stands for Namespaces.
func Check(network Network, nodes int) error {
	switch network {
	case Hosts:
		return hosts().explain()
	case Namespaces, "":
		if nodes == 1 && sandbox.CheckIsolation() == nil {
			return nil // A single node needs no interface.
		}
		return namespaces().explain()
	case Proxy:
		return processes().explain()
	}
	return suggest.Unknown("network", string(network), Networks())
}

// CheckLinks returns nil if the relay can tell which node has opened a connection. Otherwise rules
// for the links between nodes would do nothing, and network faults must be refused.
func CheckLinks(network Network) error {
	if network == Proxy {
		return proxyLinks().explain()
	}
	return Check(network, 2)
}

// CheckPower returns nil if nodes can lose power on this machine.
func CheckPower() error { return powerLoss().explain() }

// CheckClocks returns nil if the clocks of nodes can be shifted on this machine.
func CheckClocks() error { return clocks().explain() }

func capability(name string, err error, fix string) Capability {
	if err == nil {
		fix = ""
	}
	return Capability{Name: name, Err: err, Fix: fix}
}

var trySpawn = sync.OnceValue(func() error { return process.Run(context.Background(), process.Command{Shell: ":"}) })

func processes() Capability {
	return capability("processes (kill, pause, wipe, corrupt)", trySpawn(), "Use Linux or macOS, with a shell at /bin/sh.")
}

var (
	tryHosts = sync.OnceValue(func() error {
		return sandbox.CheckInterface(&sandbox.Interface{Address: prefixOf(netswitch.NodeAddress(1)), Hostname: hostname(1), HostsFile: "/etc/hosts"})
	})
	trySharedLoopback = sync.OnceValue(func() error {
		shared := &sandbox.SharedLoopback{Others: []uint16{uint16(DefaultPorts.First)}, Ephemeral: ephemeralPorts(1, 2)}
		return sandbox.CheckInterface(&sandbox.Interface{Address: prefixOf(netswitch.NodeAddress(1)), Shared: shared})
	})
)

func hosts() Capability {
	const needs = "Use a kernel that has veth and packet sockets (`sudo modprobe -a veth af_packet`), or "
	return namespaceCapability("network: hosts (partition, delay)", tryHosts, needs)
}

func namespaces() Capability {
	const needs = "Use a kernel that has veth, packet sockets and policy routing, and in Docker add " +
		"`--security-opt systempaths=unconfined`. You can also try `network: hosts`, or "
	return namespaceCapability("network: namespace (partition, delay)", trySharedLoopback, needs)
}

// namespaceCapability describes a network of namespaces. needs is the fix if only tryInterface
// fails.
func namespaceCapability(name string, tryInterface func() error, needs string) Capability {
	const fallback = "set `network: proxy`, where a node listens at {PORT.listen} and advertises {PORT.public}."
	if err := sandbox.CheckIsolation(); err != nil {
		return capability(name, err, namespaceFix(sysctl)+fallback)
	}
	return capability(name, tryInterface(), needs+fallback)
}

// namespaceFix returns the beginning of a sentence that ends with the alternative to namespaces.
func namespaceFix(sysctl func(name string) string) string {
	for _, s := range []struct{ name, forbids, permits string }{
		{"kernel.apparmor_restrict_unprivileged_userns", "1", "0"},
		{"kernel.unprivileged_userns_clone", "0", "1"},
		{"user.max_user_namespaces", "0", "10000"},
	} {
		if sysctl(s.name) == s.forbids {
			return fmt.Sprintf("Ask an administrator to run `sudo sysctl -w %s=%s`, or ", s.name, s.permits)
		}
	}
	return "Use a Linux machine or container that permits user namespaces, or "
}

// sysctl returns the value of a kernel parameter, or "" if it does not exist.
func sysctl(name string) string {
	value, _ := os.ReadFile("/proc/sys/" + strings.ReplaceAll(name, ".", "/"))
	return strings.TrimSpace(string(value))
}

func proxyLinks() Capability {
	return capability("network: proxy (partition, delay)", relay.CheckOwners(), "Run network faults on Linux, or remove them from the test.")
}

func powerLoss() Capability {
	const fix = "Use Linux 5.19 or later on amd64 or arm64 where seccomp filters are permitted, or replace power-loss with kill."
	return capability("sync tracking (power-loss)", sandbox.Check(), fix)
}

// tryClock asks a program for the year on a clock that is decades behind.
var tryClock = sync.OnceValue(func() error {
	if err := sandbox.Check(); err != nil {
		return err
	}
	var shifted clock.Clock
	shifted.Shift(time.Until(time.Date(2002, time.July, 1, 0, 0, 0, 0, time.UTC)))
	var year strings.Builder
	err := process.Run(context.Background(), process.Command{Shell: "date +%Y", Clock: &shifted, Stdout: &year})
	if err == nil && strings.TrimSpace(year.String()) != "2002" {
		err = errors.New("programs keep reading the true time, probably because ptrace is forbidden")
	}
	return err
})

func clocks() Capability {
	const fix = "Use a machine that permits sync tracking and ptrace (kernel.yama.ptrace_scope of 0 or 1), or remove clock from the test."
	return capability("shifted clocks (clock)", tryClock(), fix)
}
