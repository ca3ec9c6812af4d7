package memnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	clientIP, serverIP = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	forward            = Route{clientIP, serverIP}
)

const serverAddress = "127.0.0.2:80"

// pair is a network with a client, a server, and a connection between them.
type pair struct {
	*Network
	client, server *Process
	dialed, served net.Conn
}

func connect(t *testing.T, o Options) *pair {
	p := &pair{Network: New(o)}
	p.client, p.server = p.Start(clientIP), p.Start(serverIP)
	l, err := p.server.Listen("tcp", serverAddress)
	require.NoError(t, err)
	p.dialed, err = p.client.Dial(t.Context(), serverAddress)
	require.NoError(t, err)
	p.served, err = l.Accept()
	require.NoError(t, err)
	return p
}

// setForward describes the link from the client to the server. The other direction is perfect.
func (p *pair) setForward(l Link) {
	p.SetLinks(func(r Route) Link { return map[Route]Link{forward: l}[r] })
}

func write(t *testing.T, c net.Conn, text string) {
	_, err := io.WriteString(c, text)
	require.NoError(t, err)
}

// read returns what arrives within a minute.
func read(c net.Conn) (string, error) {
	buffer := make([]byte, 100)
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	n, err := c.Read(buffer)
	return string(buffer[:n]), err
}

func requireRead(t *testing.T, c net.Conn, want string, wantErr error) {
	t.Helper()
	got, err := read(c)
	require.ErrorIs(t, err, wantErr)
	require.Equal(t, want, got)
}

// MNET-1, MNET-2: under all faults of a link, the reader gets a prefix, and io.EOF only after the
// last byte. Breaks hit the beginning, the middle and the end of a write.
func TestConnectionsDeliverAPrefix(t *testing.T) {
	const writeBytes = 50
	cuts := map[bool]int{}
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			p := connect(t, Options{Seed: seed, BufferBytes: 2 * writeBytes})
			p.setForward(Link{Jitter: time.Second, Tail: 0.1, TailMax: time.Hour, Break: 0.03, Fragment: 0.3, BytesPerSecond: 100})
			sent := make([]byte, 20*writeBytes)
			_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(sent)
			go func() {
				for i := 0; i < len(sent); i += writeBytes {
					if _, err := p.dialed.Write(sent[i : i+writeBytes]); err != nil {
						break
					}
				}
				_ = p.dialed.Close()
			}()
			got, err := io.ReadAll(p.served)
			require.True(t, bytes.HasPrefix(sent, got))
			require.Equal(t, p.Stats().Broken > 0, err != nil)
			if err == nil {
				require.Equal(t, sent, got)
			} else {
				require.ErrorIs(t, err, syscall.ECONNRESET)
				cuts[len(got)%writeBytes == 0]++
			}
			require.NoError(t, p.served.Close())
		})
	}
	require.Len(t, cuts, 2)
}

func TestABreakCanDeliverTheRequestAndLoseTheResponse(t *testing.T) {
	delivered := 0
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			p := connect(t, Options{Seed: seed})
			p.setForward(Link{Delay: time.Millisecond, Break: 1})
			write(t, p.dialed, "request")
			if got, _ := read(p.served); got == "request" {
				delivered++
				_, _ = io.WriteString(p.served, "response")
			}
			requireRead(t, p.dialed, "", syscall.ECONNRESET)
		})
	}
	require.Positive(t, delivered)
}

func TestLinksDelayAndThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		p.setForward(Link{Delay: time.Second, BytesPerSecond: 2})
		begin := time.Now()
		write(t, p.dialed, "four")
		write(t, p.dialed, "more")
		requireRead(t, p.served, "four", nil)
		requireRead(t, p.served, "more", nil)
		require.Equal(t, 5*time.Second, time.Since(begin))
	})
}

// MNET-3: a link is blocked in one direction only, and delivers everything afterwards.
func TestABlockedLinkHoldsBytesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		write(t, p.dialed, "before")
		p.setForward(Link{Blocked: true})
		write(t, p.dialed, "held")
		write(t, p.served, "back")
		requireRead(t, p.served, "before", nil)
		requireRead(t, p.served, "", os.ErrDeadlineExceeded)
		requireRead(t, p.dialed, "back", nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := p.client.Dial(ctx, serverAddress)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.EqualValues(t, 2, p.Stats(forward).Blocked)
		p.setForward(Link{})
		requireRead(t, p.served, "held", nil)
	})
}

func TestUndeliverableBytesEndTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{UserTimeout: 3 * time.Second})
		p.setForward(Link{Blocked: true})
		begin := time.Now()
		time.AfterFunc(time.Second, func() { write(t, p.dialed, "lost") })
		requireRead(t, p.dialed, "", syscall.ETIMEDOUT)
		require.Equal(t, 4*time.Second, time.Since(begin))
		p.setForward(Link{})
		requireRead(t, p.served, "", syscall.ECONNRESET)
	})
}

func TestAFullBufferBlocksTheWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{BufferBytes: 4})
		require.NoError(t, p.dialed.SetWriteDeadline(time.Now().Add(time.Second)))
		n, err := io.WriteString(p.dialed, "too much")
		require.Equal(t, 4, n)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	})
}

func TestAHalfClosedConnectionStillReceives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		require.NoError(t, p.dialed.(interface{ CloseWrite() error }).CloseWrite())
		requireRead(t, p.served, "", io.EOF)
		write(t, p.served, "reply")
		requireRead(t, p.dialed, "reply", nil)
		_, err := io.WriteString(p.dialed, "more")
		require.ErrorIs(t, err, syscall.EPIPE)
	})
}

// MNET-4, MNET-5: the refusal has the address, by which kv/peer recognizes an exited process.
func TestAKilledProcessClosesAndRefusesConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		p.server.Kill()
		_, err := io.WriteString(p.served, "late")
		require.ErrorIs(t, err, net.ErrClosed)
		requireRead(t, p.dialed, "", io.EOF)
		_, err = p.client.Dial(t.Context(), serverAddress)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		failed, ok := errors.AsType[*net.OpError](err)
		require.True(t, ok)
		require.Equal(t, serverAddress, failed.Addr.String())
		_, err = p.server.Dial(t.Context(), serverAddress)
		require.ErrorIs(t, err, syscall.ENETDOWN)
	})
}

// MNET-4
func TestAPowerLossIsSilentUntilTheMachineReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		p.server.PowerOff()
		write(t, p.dialed, "anybody?")
		requireRead(t, p.dialed, "", os.ErrDeadlineExceeded)
		restarted := p.Start(serverIP)
		requireRead(t, p.dialed, "", syscall.ECONNRESET)
		_, err := restarted.Listen("tcp", serverAddress)
		require.NoError(t, err)
		_, err = restarted.Listen("tcp", serverAddress)
		require.ErrorIs(t, err, syscall.EADDRINUSE)
	})
}

func TestAPausedProcessReadsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		p.server.SetPaused(true)
		write(t, p.dialed, "waits")
		requireRead(t, p.served, "", os.ErrDeadlineExceeded)
		p.server.SetPaused(false)
		requireRead(t, p.served, "waits", nil)
	})
}

// MNET-6: a paused process that learns of a reset by writing can also read it.
func TestReadsDoNotBlockAfterAWriteReportedAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, Options{})
		write(t, p.dialed, "unread")
		write(t, p.served, "last words")
		p.client.SetPaused(true)
		require.NoError(t, p.served.Close())
		_, err := io.WriteString(p.dialed, "anybody?")
		require.ErrorIs(t, err, syscall.EPIPE)
		requireRead(t, p.dialed, "last words", nil)
		requireRead(t, p.dialed, "", syscall.ECONNRESET)
	})
}
