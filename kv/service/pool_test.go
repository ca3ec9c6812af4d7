package service

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

// Goal: whatever the other tenants hold, each can have its reserved part and all that is left to
// borrow, and together they stay within the pool.
func TestPoolReservesAPartForEachTenant(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		const size = 1200
		accounts := make([]Account, rapid.IntRange(1, 4).Draw(t, "tenants"))
		pool := &Pool{Size: size, Tenants: len(accounts)}
		for i := range accounts {
			accounts[i].Budget = &Budget{}
			accounts[i].Budget.Join(pool)
		}
		reserved := size / 2 / len(accounts)
		for range 20 {
			tenant := rapid.IntRange(0, len(accounts)-1).Draw(t, "tenant")
			room := size
			for other := range accounts {
				if other != tenant {
					room -= max(reserved, int(accounts[other].Bytes()))
				}
			}
			require.GreaterOrEqual(t, room, reserved)
			wanted := rapid.IntRange(0, size).Draw(t, "wanted")
			require.Equal(t, wanted <= room, accounts[tenant].Resize(wanted))
		}
	})
}
