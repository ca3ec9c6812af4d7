package model

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheShortestFormOfAnIntegerIsACounter(t *testing.T) {
	for value, want := range map[string]string{"976": "977", "0": "1", "-1": "0"} {
		sum, ok := add(state{found: true, value: value}, 1)
		require.True(t, ok, value)
		require.Equal(t, want, sum)
	}
	for _, value := range []string{"0976", "+7", "-0", "00", "", " 7", "text", "9223372036854775807"} {
		_, ok := add(state{found: true, value: value}, 1)
		require.False(t, ok, value)
	}
}
