package measure

import (
	"context"
	"strconv"
)

// Store describes how to run a store and how to talk to it.
type Store struct {
	// Name is what flags and tables call it.
	Name string
	// GetNote is shown in tables, and says how gets differ from linearizable ones.
	GetNote string
	// WritesAnywhere is set if a client that is connected to any one server can write.
	WritesAnywhere bool
	// OnePort is set if the servers reach each other at their addresses for clients.
	OnePort bool
	// Command is the program and the arguments of a server, which runs until it is killed.
	Command func(n Node) []string
	// Open returns a client that is connected to the servers at these addresses.
	Open func(ctx context.Context, addresses []string) (Client, error)
	// Backup and Restore are the commands that copy the servers' data to a file and back. They may
	// be nil.
	Backup, Restore func(addresses []string, file string) []string

	// bandwidth is Options.Bandwidth.
	bandwidth string
}

// Node is what a server needs to know.
type Node struct {
	// ID is 1 for the first server.
	ID int
	// Dir is for its data, and does not exist before the first start.
	Dir string
	// Clients and Peers are the addresses of all servers, in the order of their IDs: for clients,
	// and for each other if the store has two ports.
	Clients, Peers []string
	// Listen, if it is not empty, is where the server must listen for the others, because a proxy has
	// the address that they know.
	Listen string
}

// Client is a connection that many goroutines share.
type Client interface {
	Put(ctx context.Context, key string, value []byte) error
	// Get returns nil if the key does not exist.
	Get(ctx context.Context, key string) ([]byte, error)
	// PutAll writes up to maxBatch pairs in the fastest way, not necessarily atomically.
	PutAll(ctx context.Context, pairs []Pair) error
	// Shards returns the parts of the store that have a leader each.
	Shards(ctx context.Context) ([]Shard, error)
	Close() error
}

// Transactor is a Client with transactions.
type Transactor interface {
	// PutTogether writes all pairs atomically.
	PutTogether(ctx context.Context, pairs []Pair) error
}

// Pipeliner is a Client that also sends gets together.
type Pipeliner interface {
	// GetAll returns the values in the order of the keys.
	GetAll(ctx context.Context, keys []string) ([][]byte, error)
}

// Pair is a key with its value.
type Pair struct {
	Key   string
	Value []byte
}

// Shard is one of the parts into which a store divides its keys.
type Shard struct {
	// Key is any of its keys.
	Key string
	// Leader is the ID of the server that leads it.
	Leader int
}

const (
	keySize = 16
	// maxBatch and maxBatchBytes are within the default limits of all stores.
	maxBatch      = 128
	maxBatchBytes = 1 << 20
)

// Key returns key number i, of keySize bytes.
func Key(i int) string {
	digits := strconv.Itoa(i)
	return "k00000000000000"[:keySize-len(digits)] + digits
}
