package redis

import "slices"

// emptyKeyStandIn is the key of the store under which the empty key of Redis is kept, because the
// store's keys have at least one byte. The store reserves no keys, so the random part is what keeps
// it from being a key that somebody already uses. It must never change.
const emptyKeyStandIn = "\x00redis-empty-key:7c1e5b0a94d3426f8e27b6d0c35f19a8"

// storeKey returns the key of the store for a key of Redis.
func storeKey(key []byte) []byte {
	if len(key) == 0 {
		return []byte(emptyKeyStandIn)
	}
	return key
}

// redisKey is the inverse of storeKey.
func redisKey(key []byte) []byte {
	if string(key) == emptyKeyStandIn {
		return []byte{}
	}
	return key
}

// withStoreKeys returns the arguments with storeKey applied to the keys. It does not modify args.
func (c *command) withStoreKeys(args [][]byte) [][]byte {
	mapped, copied := args, false
	for i := c.first; i <= c.lastKey(args); i += c.step {
		if len(args[i]) > 0 {
			continue
		}
		if !copied {
			mapped, copied = slices.Clone(args), true
		}
		mapped[i] = storeKey(args[i])
	}
	return mapped
}

// acceptEmptyKey makes the implementation of a command on keys receive the keys of the store.
func (c *command) acceptEmptyKey() {
	if f := c.plan; f != nil {
		c.plan = func(args [][]byte) (*plan, string) { return f(c.withStoreKeys(args)) }
	}
	if f := c.local; f != nil {
		c.local = func(conn *conn, args [][]byte, r *reply) { f(conn, c.withStoreKeys(args), r) }
	}
}
