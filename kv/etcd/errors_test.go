package etcd

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Clients repeat a write after "no leader" and "too many requests", so a write that may have been
// applied must get neither.
func TestAnUnknownOutcomeIsATimeout(t *testing.T) {
	for cause, certain := range map[error]error{context.DeadlineExceeded: errNoLeader, client.ErrOverloaded: errOverloaded} {
		require.Equal(t, certain, statusOf(cause))
		require.Equal(t, errTimeout, statusOf(errors.Join(client.ErrOutcomeUnknown, cause)))
	}
	require.Equal(t, errStopped, statusOf(service.ErrStopping))
}
