package hashing_test

import (
	"fmt"
	"log"

	"github.com/holdfastdb/holdfast/hashing"
)

// A key's partition depends only on the cluster's seed and on the number of partitions.
func ExamplePartition() {
	const seed, partitions = 42, 16
	for _, key := range []string{"user1", "user2", "user3"} {
		fmt.Println(key, "is in partition", hashing.Partition(seed, partitions, []byte(key)))
	}
	// Output:
	// user1 is in partition 8
	// user2 is in partition 5
	// user3 is in partition 8
}

// A cluster grows from three nodes to six. Only the share of each new node moves.
func ExamplePlace() {
	cfg := hashing.Config{Seed: 42, Partitions: 60, Replicas: 3}
	var nodes []hashing.Node
	var current hashing.Placement
	for id := uint64(1); id <= 6; id++ {
		nodes = append(nodes, hashing.Node{ID: id, Weight: hashing.DefaultWeight})
		next, err := hashing.Place(cfg, nodes, current)
		if err != nil {
			log.Fatal(err)
		}
		if id > 3 {
			fmt.Printf("node %d joins: %d of 180 replicas move\n", id, hashing.Moves(current, next))
		}
		current = next
	}
	// Output:
	// node 4 joins: 45 of 180 replicas move
	// node 5 joins: 36 of 180 replicas move
	// node 6 joins: 30 of 180 replicas move
}
