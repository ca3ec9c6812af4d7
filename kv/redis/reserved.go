package redis

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// spareReservedKeys makes a command that writes reject the store's own records of leases and locks.
func (c *command) spareReservedKeys() {
	f := c.plan
	if f == nil || !c.writes {
		return
	}
	c.plan = func(args [][]byte) (*plan, string) {
		for i := c.first; i <= c.lastKey(args); i += c.step {
			if kvop.IsReserved(args[i]) {
				return nil, fmt.Sprintf("ERR the key %.100q is the store's own record of a lease or a lock: see `holdfast lease revoke`", args[i])
			}
		}
		return f(args)
	}
}
