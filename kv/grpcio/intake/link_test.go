package intake

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

// A GOAWAY frame follows the write that waits for the client. With a mutex between the two,
// synctest.Wait would not return.
func TestGoAwayWaitsForABlockedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		n := new(Intake).newConn(server)
		defer n.link.Close()
		go func() { _ = http2.NewFramer(n, nil).WritePing(false, [8]byte{}) }()
		synctest.Wait()
		go n.link.GoAway()
		synctest.Wait()

		frames := http2.NewFramer(nil, client)
		for _, want := range []http2.FrameType{http2.FramePing, http2.FrameGoAway} {
			frame, err := frames.ReadFrame()
			require.NoError(t, err)
			require.Equal(t, want, frame.Header().Type)
		}
	})
}
