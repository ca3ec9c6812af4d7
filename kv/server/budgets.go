package server

import (
	"cmp"

	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/service"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// minHeap is what a node needs besides its engine, whatever Config.MemoryBytes says.
const minHeap = 128 << 20

// heap returns what Config.MemoryBytes leaves after the engine.
func (c *Config) heap() service.Heap {
	if c.MemoryBytes == 0 {
		return 0
	}
	return service.Heap(max(c.MemoryBytes-c.cacheBytes()-storage.DefaultMemTables, minHeap))
}

// frontEndBudget returns the memory for the clients of a front end, which has a standard size.
func (c *Config) frontEndBudget(standard int64) int64 {
	sum := int64(service.DefaultMemory)
	if c.RedisAddress != "" {
		sum += service.DefaultMemory
	}
	if len(c.Etcd) > 0 {
		sum += etcd.DefaultMemory
	}
	return c.heap().Divide(standard, sum)
}

func (c *Config) grpcBudget() int {
	return cmp.Or(c.Tuning.MaxHeld, int(c.frontEndBudget(service.DefaultMemory)))
}

func (c *Config) etcdLimits() etcd.Limits {
	limits := c.Tuning.Etcd
	limits.Memory = cmp.Or(limits.Memory, c.frontEndBudget(etcd.DefaultMemory))
	limits.Heap = cmp.Or(limits.Heap, c.heap())
	return limits
}

// scaleBudgets shrinks the queues and caches of kv/node on a small machine.
func (c *Config) scaleBudgets(nc *node.Config) {
	nc.Large.Waiting = c.heap().Scale(nc.Large.Waiting)
	nc.Tuning.Requests.HistoryIndexBytes = c.heap().Scale(nc.Tuning.Requests.HistoryIndexBytes)
}
