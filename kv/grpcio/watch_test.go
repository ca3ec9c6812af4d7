package grpcio

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
)

// A large state is sent in responses that a gRPC client accepts by default, and no token is ahead
// of the events that were sent.
func TestLargeWatchResponsesAreSplit(t *testing.T) {
	changes := &client.Changes{Token: []byte("new"), Synced: true}
	for range 20 {
		changes.Events = append(changes.Events, client.Event{Kind: client.EventPut, Value: make([]byte, 600<<10)})
	}
	responses, events := watchResponses(changes, []byte("old"), maxWatchResponse), 0
	for i, resp := range responses {
		last := i == len(responses)-1
		require.Less(t, proto.Size(resp), 4<<20)
		require.Equal(t, []bool{last, last}, []bool{string(resp.Token) == "new", resp.Synced})
		events += len(resp.Events)
	}
	require.Equal(t, 20, events)
}
