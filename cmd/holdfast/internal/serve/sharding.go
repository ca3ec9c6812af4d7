package serve

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// DefaultPartitions is the number of partitions of a new cluster.
const DefaultPartitions = 16

// MinDeadAfter is the time of four heartbeats: a node that misses fewer may only be slow.
const MinDeadAfter = 4 * time.Second

// DeadAfterHelp describes --dead-after.
const DeadAfterHelp = "time without heartbeats after which a node is considered dead and its replicas are rebuilt elsewhere"

// CheckPartitions rejects an invalid number of partitions. 0 selects an unsharded cluster.
func CheckPartitions(n int) error {
	return exit.CheckRange("--partitions", n, 0, placement.MaxPartitions, "use several partitions for each node that the cluster may ever have, e.g. --partitions 64; 0 is an unsharded cluster")
}

// CheckDeadAfter rejects a --dead-after that is too short for a sharded cluster.
func CheckDeadAfter(partitions int, d time.Duration) error {
	if partitions > 0 && d < MinDeadAfter {
		return exit.Usagef("allow more time than a node needs to restart, e.g. --dead-after 5m", "--dead-after must be at least %v, got %v", MinDeadAfter, d)
	}
	return nil
}

// checkSharding checks the settings of a sharded cluster.
func (o *options) checkSharding() error {
	if o.partitions == 0 {
		return nil
	}
	const shorter = "use a shorter name"
	return cmp.Or(
		CheckPartitions(o.partitions),
		exit.CheckRange("--replicas", o.replicas, 1, placement.MaxReplicas, "3 replicas tolerate the loss of one node, 5 of two"),
		exit.CheckRange("--weight", o.weight, 1, hashing.MaxWeight, "the default is 100; a node with 200 gets twice as many replicas"),
		exit.CheckRange("the length of --zone", len(o.zone), 0, placement.MaxZone, shorter),
		exit.CheckRange("the length of --cluster", len(o.cluster), 0, placement.MaxName, shorter),
		CheckDeadAfter(o.partitions, o.deadAfter),
	)
}
