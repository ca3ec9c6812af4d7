package osio

import (
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"
)

// Goal: the load is the utilization of the busiest resource. Method: files as Linux writes them.
func TestLoadIsTheHighestUtilization(t *testing.T) {
	const interfaces = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo: 9999999999 1633    0    0    0     0          0         0 99999999999 1633    0    0    0     0       0          0
  eth0:1357862210   75876    0    0    0     0          0         0  25000000    57151    0    0    0     0       0          0
  eth1: 1357862210   75876    0    0    0     0          0         0  25000000    57151    0    0    0     0       0          0
`
	root := fstest.MapFS{
		"proc/net/dev":             {Data: []byte(interfaces)},
		"proc/self/io":             {Data: []byte("rchar: 99999999999\nwchar: 5\nread_bytes: 16777216\nwrite_bytes: 99999999999\n")},
		"sys/class/net/eth0/speed": {Data: []byte("10000\n")},
		"sys/class/net/eth1/speed": {Data: []byte("-1\n")},
	}
	require.Equal(t, map[string]int64{"eth0": 25e6, "eth1": 25e6}, sentBytes(root))
	began := time.Unix(1000, 0)
	m := &Meter{root: root, requested: func() int64 { return 1 << 30 }, last: usage{at: began, sent: map[string]int64{"eth0": 0, "eth1": 0}}}
	now := m.usage()
	now.at, now.processor = began.Add(2*time.Second), 2*time.Second
	require.InDelta(t, 0.5, m.since(&now, 2), 1e-9, "half of two processors, half of the disk")
	require.InDelta(t, 0.5, m.since(&now, 8), 1e-9, "the disk")
	now.requested = 8 << 20
	require.InDelta(t, 0.25, m.since(&now, 8), 1e-9, "compactions have read the other half")
	now.read = 0
	require.InDelta(t, 0.125, m.since(&now, 8), 1e-9, "an eighth of the processors")
	now.processor = 0
	require.InDelta(t, 0.1, m.since(&now, 8), 1e-9, "100 of 1000 Mbit/s")
	delete(m.last.sent, "eth1")
	require.InDelta(t, 0.01, m.since(&now, 8), 1e-9, "100 of 10000 Mbit/s; eth1 is new")
	now.at = began
	require.Zero(t, m.since(&now, 8), "no time has passed")
}

// Goal: the load of a real process is in its range.
func TestLoadOfThisProcess(t *testing.T) {
	if processorTime() == 0 {
		t.Skip("this system does not report the load")
	}
	m := NewMeter(func() int64 { return 0 })
	for range 3 {
		load := m.Load()
		require.GreaterOrEqual(t, load, 1)
		require.LessOrEqual(t, load, 100)
	}
}
