package redis

import (
	"bufio"
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// The expected results are those of Redis 7.0 on x86-64.
func TestFloatsAreAddedAsLongDoubles(t *testing.T) {
	const invalid, notFinite = "ERR value is not a valid float", "ERR increment would produce NaN or Infinity"
	for _, x := range [][3]string{
		{"0.1", "0.2", "0.3"},
		{"10.50", "0.1", "10.6"},
		{"5.0e3", "2.0e2", "5200"},
		{"1000.1", "0", "1000.09999999999999998"},
		{"9223372036854775807", "1", "9223372036854775808"},
		{"0", "-1e-30", "0"},
		{"010", ".5", "10.5"},
		{"0x1.8", "0x1p3", "9.5"},
		{"1", "inf", notFinite},
		{"-inf", "Infinity", notFinite},
		{"1e4932", "1e4932", notFinite},
		{"", "1", invalid},
		{"1", " 1", invalid},
		{"1", "nan", invalid},
		{"1_0", "1", invalid},
		{"0b1", "1", invalid},
		{"1", "1e5000", invalid},
		{"1", "1e-5000", invalid},
		{"1", "1e999999999", invalid},
	} {
		sum, errText := addFloats([]byte(x[0]), []byte(x[1]))
		require.Equal(t, x[2], sum+errText, "%s + %s", x[0], x[1])
	}
}

// Whatever INCRBYFLOAT stores, it can read again.
func FuzzFloats(f *testing.F) {
	f.Add([]byte("1.1e4932"), []byte("-0x.8p-3"))
	f.Fuzz(func(t *testing.T, a, b []byte) {
		if sum, errText := addFloats(a, b); errText == "" && parseFloat([]byte(sum)) == nil {
			t.Fatalf("%q + %q = %q", a, b, sum)
		}
	})
}

func TestExpiryTimesAreAcceptedAsInRedis(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, x := range []struct {
		option string
		n      int64
		// want is 0 if the time is invalid.
		want time.Duration
	}{
		{"EX", math.MaxInt32, math.MaxInt32 * time.Second},
		{"EXAT", now.Unix() + 5, 5 * time.Second},
		{"PXAT", now.UnixMilli() + 1, time.Millisecond},
		{"PXAT", now.UnixMilli(), elapsed},
		{"EX", 0, elapsed},
		{"PX", math.MinInt64, elapsed},
		{"PXAT", math.MinInt64, elapsed},
		{"PXAT", math.MaxInt64, kvop.MaxTTL},
		{"EXAT", math.MaxInt64 / 1000, kvop.MaxTTL},
		{"PX", math.MaxInt64 - now.UnixMilli(), kvop.MaxTTL},
		{"PX", math.MaxInt64 - now.UnixMilli() + 1, 0},
		{"EX", math.MaxInt64 / 1000, 0},
		{"EXAT", math.MaxInt64/1000 + 1, 0},
		{"EX", math.MinInt64, 0},
	} {
		ttl, ok := ttlFor(x.n, x.option, now)
		require.Equal(t, x.want, ttl, "%s %d", x.option, x.n)
		require.Equal(t, x.want != 0, ok, "%s %d", x.option, x.n)
	}
}

// REDIS-2: a command that fails after one of its steps was applied has an unknown outcome.
func TestAFailureAfterAStepIsUnknown(t *testing.T) {
	s := newSteps(&meter{conn: &conn{server: unreachable(t, 0)}, call: &call{}})
	outcome := func() string {
		_, err := s.write([]client.Item{{Kind: client.KindDelete, Key: []byte("k")}})
		var r reply
		r.outcome(err)
		return string(r.data)
	}
	require.Regexp(t, "^-UNAVAILABLE", outcome())
	s.wrote = true
	require.Regexp(t, "^-UNKNOWN", outcome())
	s.server.cfg.Service.Close()
	require.Regexp(t, "^-UNKNOWN .*stopping", outcome())
}

// REDIS-1: a list may take longer than the timeout, but not if the cluster is unavailable.
func TestKeyspaceCommandsFailInAnOutage(t *testing.T) {
	conn := connect(t, unreachable(t, 0))
	in := bufio.NewReader(conn)
	for _, command := range []string{"KEYS *", "DBSIZE", "FLUSHALL", "SCAN 0"} {
		require.Regexp(t, "^UNAVAILABLE", roundTrip(t, conn, in, command), command)
	}
}

func roundTrip(t *testing.T, conn net.Conn, in *bufio.Reader, command string) string {
	sendCommand(t, conn, strings.Fields(command))
	got, err := resp.ReadReply(in)
	require.NoError(t, err)
	if failed, ok := got.(resp.Error); ok {
		return string(failed)
	}
	return string(got.([]byte))
}

func TestPlainInfoDoesNotDependOnTheKeyCount(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var calls atomic.Int64
	release := make(chan struct{})
	s, err := Start(Config{
		Listener: l, Timeout: time.Hour, Logger: slog.New(slog.DiscardHandler),
		Service: withoutCluster(t),
		CountKeys: func(context.Context) (KeyCount, error) {
			calls.Add(1)
			<-release
			return KeyCount{Keys: 1}, errors.New("a partition is down")
		},
	})
	require.NoError(t, err)
	conn := connect(t, s)
	in := bufio.NewReader(conn)
	var plain []string
	for range 3 {
		plain = append(plain, roundTrip(t, conn, in, "INFO"))
	}
	concurrent := calls.Load()
	close(release)
	require.LessOrEqual(t, concurrent, int64(1))
	for _, info := range append(plain, roundTrip(t, conn, in, "INFO all")) {
		require.Contains(t, info, "loading:0")
		require.NotContains(t, info, "Keyspace")
	}
	require.Regexp(t, "^UNAVAILABLE .*a partition is down", roundTrip(t, conn, in, "INFO keyspace"))
	require.Equal(t, "# Persistence\r\nloading:0\r\n", roundTrip(t, conn, in, "INFO Persistence"))
}
