package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestKeysOfLocksAreRecognized(t *testing.T) {
	for _, name := range []string{"boss", "a}/b", "x.y/{z}"} {
		l := NewLock(LockSpec{Name: name, Lease: LeaseSpec{ID: 1<<63 | 0xab, TTL: time.Second}, Layout: Layout{table: &table{}}})
		require.True(t, IsLockKey(l.key), name)
		require.True(t, IsLockKey(append(l.key, ".1z"...)), name)
	}
	for _, key := range []string{"", "lock/", "lock/{", "lock/{a}/", "lock/{a}/config", "lock/a/80000000000000ab", "lock/{a}/800000000x0000ab", "lock/{a}/80000000000000ab/x"} {
		require.False(t, IsLockKey([]byte(key)), key)
	}
}
