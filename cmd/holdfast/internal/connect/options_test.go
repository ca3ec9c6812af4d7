package connect

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Addresses are checked before anything is sent.
func TestAddressesAreChecked(t *testing.T) {
	for _, good := range []string{"a:1", "127.0.0.1:65535", "[::1]:7"} {
		require.NoError(t, CheckAddress(good))
	}
	for _, bad := range []string{"", "a", "a:", ":1", "a:0", "a:65536", "a:b", "::1:7"} {
		require.Error(t, CheckAddress(bad), bad)
	}
}
