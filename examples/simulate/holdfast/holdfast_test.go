package holdfast

import (
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver/redis"
	"github.com/holdfastdb/holdfast/attack/simulate"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
)

func TestHoldfast(t *testing.T) {
	simulate.Run(t, attack.Test{
		Nodes:    3,
		Ports:    []string{"redis", "peer"},
		Client:   &redis.Driver{Strings: true, Failed: []string{"UNAVAILABLE"}},
		Workload: workload.Options{Name: "register"},
		Faults: []attack.Fault{
			{Kind: "kill"}, {Kind: "pause"}, {Kind: "power-loss"}, {Kind: "partition"}, {Kind: "delay"}, {Kind: "slow-sync"}, {Kind: "clock"},
		},
	}, simulate.Server{Main: serve})
}

func serve(n simulate.Node) {
	members := map[env.NodeID]string{}
	for i, address := range n.All("peer") {
		members[env.NodeID(i+1)] = address
	}
	s, err := server.Start(server.Config{
		Node: env.NodeID(n.ID), Members: members, ClusterName: "simulated", New: true, Insecure: true,
		Dir: filepath.Join(n.Dir, "store"), Partitions: 4, Replicas: 3, RedisAddress: n.Address("redis"),
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(<-s.Failed())
}
