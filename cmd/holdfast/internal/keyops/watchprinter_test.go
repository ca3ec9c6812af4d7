package keyops

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Text output announces every reset except the state that the user asked for, and shows the
// deletion of keys that a reset no longer has.
func TestResetHidesNoDeletionInTextOutput(t *testing.T) {
	state := func(partition int, keys ...string) []client.Event {
		events := []client.Event{{Kind: client.EventReset, Partition: partition}}
		for _, key := range keys {
			events = append(events, client.Event{Kind: client.EventPut, Partition: partition, Key: []byte(key), Value: []byte("v")})
		}
		return append(events, client.Event{Kind: client.EventSynced, Partition: partition})
	}
	for _, c := range []struct {
		spec  client.WatchSpec
		notes int
	}{{client.WatchSpec{State: true}, 2}, {client.WatchSpec{State: true, Token: []byte("t")}, 4}, {client.WatchSpec{}, 4}} {
		var out, talk strings.Builder
		p := NewEventPrinter(&style.Streams{Out: &out, Err: &talk}, style.Text, c.spec)
		for _, events := range [][]client.Event{state(1, "a", "b"), state(2, "c"), state(1, "b"), state(1, "b")} {
			require.NoError(t, p.Print(events))
		}
		require.Equal(t, "put\ta\tv\nput\tb\tv\nput\tc\tv\nput\tb\tv\ndelete\ta\nput\tb\tv\n", out.String())
		require.Equal(t, c.notes, strings.Count(talk.String(), "some changes are not known any more"))
	}
}
