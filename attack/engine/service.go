package engine

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/workload"
)

// This file has the methods of nemesis.Service that need more than the traffic.

// Watch implements nemesis.Service.
func (r *run) Watch(nodes []uint64, since time.Time) nemesis.Outage {
	if _, repeats := r.Workload.(workload.Writer); repeats {
		return r.watch(nodes, since, 0)
	}
	return r.watch(nodes, since, r.Timeout+reignGap)
}

// Rejoining implements nemesis.Service. Nobody can tell whether a node without clients serves.
func (r *run) Rejoining() (ids []uint64) {
	serving := r.servers.Serving()
	for id := uint64(1); id <= uint64(min(r.Faults.Nodes, r.Clients)); id++ {
		if !slices.Contains(serving, id) && r.alive(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Dead implements nemesis.Service.
func (r *run) Dead() bool {
	if len(r.nodes.Running()) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.nodes.Members(), func(id uint64) bool {
		exit, exited := r.lastExit(id)
		return !exited || exit.Excuse == process.Expected || exit.Excuse == process.DiskError
	})
}

// alive reports whether a node runs, or is about to be started again after an expected exit.
func (r *run) alive(id uint64) bool {
	exit, _ := r.lastExit(id)
	return slices.Contains(r.nodes.Running(), id) || exit.Excuse == process.Expected
}

// lastExit returns the last exit of a node since the cluster was started.
func (r *run) lastExit(id uint64) (_ process.Exit, exited bool) {
	for _, exit := range slices.Backward(r.System.Exits()[r.earlyExits:]) {
		if exit.Node == id {
			return exit, true
		}
	}
	return process.Exit{}, false
}
