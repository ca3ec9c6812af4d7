//go:build unix

package cluster

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// between returns a rule for the connections between two nodes.
func between(a, b uint64, rule relay.Rule) map[relay.Link]relay.Rule {
	return map[relay.Link]relay.Rule{{From: a, To: b}: rule, {From: b, To: a}: rule}
}

func (r rig) awaitHeard(id uint64, count int) {
	r.t.Helper()
	await(r.t, func() bool { return r.do(id, "heard") == strconv.Itoa(count) })
}

func TestPartitionAffectsOnlyItsLink(t *testing.T) {
	eachNetwork(t, func(t *testing.T, network Network) {
		skipWithout(t, CheckLinks(network))
		r := launch(t, config(t.TempDir(), network, 3))
		link := relay.Link{From: 1, To: 2}
		r.Set(between(1, 2, relay.Rule{Cut: true}))
		require.Equal(t, "failed", r.do(1, "call "+r.address(2)))
		require.Positive(t, r.Effects(link).Blocked())
		require.Equal(t, "ok", r.do(1, "call "+r.address(3)))
		require.Equal(t, "ok", r.do(3, "call "+r.address(2)))
		require.Equal(t, "ok", must(r.Run(t.Context(), must(os.Executable())+" do call "+r.address(2))))

		// The rule outlasts a restart of the sender.
		r.Set(between(1, 2, relay.Rule{Hold: relay.HoldBoth}))
		require.NoError(t, r.Kill(t.Context(), 1))
		r.start(1)
		reply := make(chan string, 1)
		go func() { reply <- must(r.try(1, "call "+r.address(2))) }()
		await(t, func() bool { return r.Effects(link).Held > 0 })
		require.Empty(t, reply)
		require.Zero(t, r.Effects(link).Passed)
		r.Set(nil)
		require.Equal(t, "ok", <-reply)
	})
}

// CLUSTER-1, CLUSTER-2, SANDBOX-5
func TestListenerOnTheHostIsOutOfReach(t *testing.T) {
	eachSwitchedNetwork(t, func(t *testing.T, network Network) {
		r := launch(t, config(t.TempDir(), network, 2))
		host := must(net.Listen("tcp", "127.0.0.1:0"))
		defer host.Close()
		go func() {
			for {
				conn, err := host.Accept()
				if err != nil {
					return
				}
				t.Error("the listener was reached")
				conn.Close()
			}
		}()
		require.Equal(t, "failed", r.do(1, "call "+host.Addr().String()))
		_, err := r.Dial(t.Context(), host.Addr().String())
		require.ErrorContains(t, err, "not the public address of a node")
		if network == Hosts {
			require.Equal(t, "failed", must(r.Run(t.Context(), must(os.Executable())+" do call "+host.Addr().String())))
		}
	})
}

func TestHostsReachEveryPortByNameAndAddress(t *testing.T) {
	r := launch(t, config(t.TempDir(), Hosts, 3))
	require.Equal(t, []uint64{1, 2, 3}, r.Silent())
	for _, id := range r.Members() {
		require.Equal(t, hostname(id), r.do(id, "sh uname -n"))
		r.do(id, "listen :4369")
		r.do(id, "listen 127.0.0.1:8080")
	}
	require.Equal(t, "10.77.0.1", r.do(1, "whoami n2:4369"))
	require.Equal(t, "20000", r.do(2, "echo 10.77.0.1:4369"))
	require.Equal(t, "failed", r.do(1, "call n2:8080"))
	require.Equal(t, "ok", must(ask(r.Dial(t.Context(), "n3:4369"))("ping")))
	require.Equal(t, "20000", must(r.Run(t.Context(), must(os.Executable())+" do echo n3:4369")))
	require.Equal(t, []uint64{3}, r.Silent())
	require.Equal(t, []uint16{8080}, r.Unreachable(2))

	r.do(1, "datagram 10.77.255.255:4369")
	r.awaitHeard(2, 1)
	r.awaitHeard(3, 2)
}

func TestNamespacesShareOnlyTheNamedPortsOfLoopback(t *testing.T) {
	r := launch(t, config(t.TempDir(), Namespaces, 2))
	// The second port is among the source ports of node 1.
	for _, private := range []string{"127.0.0.1:4369", "127.0.0.1:33000"} {
		r.do(2, "listen "+private)
		require.Equal(t, "ok", r.do(2, "call "+private))
		require.Equal(t, "failed", r.do(1, "call "+private))
	}
	require.Equal(t, []uint16{4369, 33000}, r.Unreachable(2))
	require.Equal(t, "127.0.0.1", r.do(1, "whoami "+r.address(2)))
	require.Equal(t, "127.0.0.1", r.do(2, "whoami "+r.address(2)))
	require.Equal(t, "20000", r.do(1, "echo "+r.address(2)))
	require.Equal(t, "20000", r.do(2, "echo "+r.address(1)))
}

// SWITCH-2, SWITCH-3
func TestStallKeepsStreamsAndDropsDatagrams(t *testing.T) {
	eachSwitchedNetwork(t, func(t *testing.T, network Network) {
		r := launch(t, config(t.TempDir(), network, 2))
		r.do(1, "open "+r.address(2))
		r.do(2, "open "+r.address(1))
		r.Set(map[relay.Link]relay.Rule{{From: 1, To: 2}: {Hold: relay.HoldForth}, {From: 2, To: 1}: {Hold: relay.HoldBack}})

		// This is more than TCP sends without an acknowledgment.
		const bulk = 8 << 20
		r.do(2, fmt.Sprint("send ", bulk))
		r.awaitHeard(1, bulk)
		const heldBytes = 5000
		r.do(1, "datagram "+r.address(2))
		r.do(1, fmt.Sprint("send ", heldBytes))
		await(t, func() bool { return r.Effects(relay.Link{From: 1, To: 2}).Held > heldBytes })
		require.Equal(t, "0", r.do(2, "heard"))
		r.Set(nil)
		r.awaitHeard(2, heldBytes)
	})
}

// SWITCH-4
func TestConnectionsEndWithACutAndWithTheirNode(t *testing.T) {
	eachSwitchedNetwork(t, func(t *testing.T, network Network) {
		r := create(t, config(t.TempDir(), network, 2))
		r.start(1)
		require.Equal(t, "failed", r.do(1, "call "+r.address(2)))
		r.start(2)
		r.do(1, "open "+r.address(2))
		r.Set(between(1, 2, relay.Rule{Cut: true}))
		r.do(1, "send 1")
		require.Contains(t, r.do(1, "read"), "reset")
		r.Set(nil)

		r.do(1, "open "+r.address(2))
		require.NoError(t, r.Kill(t.Context(), 2))
		require.Regexp(t, "EOF|reset", r.do(1, "read"))
		require.Equal(t, "failed", r.do(1, "call "+r.address(2)))
		r.start(2)
		require.Equal(t, "ok", r.do(1, "call "+r.address(2)))
	})
}

// A busy machine only makes the transfers slower, so the lower bounds hold on any machine.
func TestDelayAndBandwidthSlowDownPackets(t *testing.T) {
	r := launch(t, config(t.TempDir(), Hosts, 2))
	r.do(1, "open "+r.address(2))
	r.Set(between(1, 2, relay.Rule{BytesPerSecond: 1 << 20}))
	began := time.Now()
	r.do(1, fmt.Sprint("send ", 256<<10))
	r.awaitHeard(2, 256<<10)
	require.Greater(t, time.Since(began), 200*time.Millisecond)

	r.Set(between(1, 2, relay.Rule{Delay: 50 * time.Millisecond}))
	began = time.Now()
	r.do(1, "echo "+r.address(2))
	require.Greater(t, time.Since(began), 100*time.Millisecond)
	require.Positive(t, r.Effects(relay.Link{From: 2, To: 1}).Late)
}
