package netswitch

import (
	"io"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// The tests of package cluster run real TCP and UDP over the switch. These check its timing and its
// bounds, in virtual time.

type device struct {
	sent     chan []byte
	received []time.Time
}

func (d *device) Read(buffer []byte) (int, error) {
	packet, open := <-d.sent
	if !open {
		return 0, io.EOF
	}
	return copy(buffer, packet), nil
}

func (d *device) Write(packet []byte) (int, error) {
	d.received = append(d.received, time.Now())
	return len(packet), nil
}

func (d *device) Close() error {
	close(d.sent)
	return nil
}

func dataSegment(size int) []byte {
	packet := segment(netip.AddrPortFrom(NodeAddress(1), 1), netip.AddrPortFrom(NodeAddress(2), 2), 0, 0, flagACK)
	return append(packet, make([]byte, size-len(packet))...)
}

// transfer sends packets from node 1 to node 2 under a rule, which ends after a minute. It returns
// the times of their arrivals.
func transfer(t *testing.T, rule relay.Rule, sizes ...int) (arrivals []time.Duration) {
	synctest.Test(t, func(*testing.T) {
		s := New(Config{Nodes: 2})
		sender, receiver := &device{sent: make(chan []byte)}, &device{sent: make(chan []byte)}
		s.Attach(NodeAddress(1), sender)
		s.Attach(NodeAddress(2), receiver)
		s.Set(map[relay.Link]relay.Rule{{From: 1, To: 2}: rule})
		began := time.Now()
		for _, size := range sizes {
			sender.sent <- dataSegment(size)
		}
		time.Sleep(time.Minute)
		s.Set(nil)
		synctest.Wait()
		s.Close()
		for _, at := range receiver.received {
			arrivals = append(arrivals, at.Sub(began))
		}
	})
	return arrivals
}

func TestPacketsArriveAfterTheirDelayAndTheirTransmission(t *testing.T) {
	arrivals := transfer(t, relay.Rule{Delay: time.Second, BytesPerSecond: 100}, 100, 200, 10_000)
	require.Equal(t, []time.Duration{2 * time.Second, 4 * time.Second, time.Minute}, arrivals)
}

// SWITCH-5
func TestQueuesAreBounded(t *testing.T) {
	const large = 8 << 10
	sizes := make([]int, 1000)
	for i := range sizes {
		sizes[i] = large
	}
	require.Len(t, transfer(t, relay.Rule{Hold: relay.HoldBoth}, sizes...), maxQueueBytes/large)
	// A heartbeat gets through behind a bulk transfer.
	require.Len(t, transfer(t, relay.Rule{BytesPerSecond: 10_000}, append(sizes, 100)...), minQueueBytes/large+1)
}

func FuzzParse(f *testing.F) {
	f.Add(dataSegment(100))
	f.Fuzz(func(t *testing.T, packet []byte) {
		h, ok := parse(packet)
		if !ok || !h.tcp {
			return
		}
		reply, ok := parse(h.resetForSender())
		require.True(t, ok && reply.has(flagRST))
		require.Equal(t, h.from, reply.to)
	})
}
