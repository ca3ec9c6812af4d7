package placement

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// levelFewerReplicas is the feature level from which the number of replicas may be lowered. The
// drivers of older programs would not keep PLACE-14.
const levelFewerReplicas = feature.LevelQuotas

// ReplicaChange asks for another number of replicas.
type ReplicaChange struct {
	Replicas int
	// Force allows fewer replicas than now, or more than there are nodes.
	Force bool
	// Seen is the Version of the State in which the operator saw the current number, or 0.
	Seen uint64
}

// knownReplicas is a number of replicas, and the first Version in which the driver saw it.
type knownReplicas struct {
	number int
	since  uint64
}

func (d *Driver) noteReplicas(s *State) {
	if k := &d.replicas; k.number != s.Cluster.Replicas && s.Version > k.since {
		*k = knownReplicas{s.Cluster.Replicas, s.Version}
	}
}

// SetReplicas changes the number of replicas of every partition. It is rejected if the number may
// have changed since c.Seen (PLACE-15). Comparing the numbers would not do: after changes from 3 to
// 1 and back, a delayed copy of the first request would find the number that it expects. Errors:
// ErrRejected.
func (d *Driver) SetReplicas(s *State, c ReplicaChange) (Txn, error) {
	if !s.Bootstrapped() {
		return Txn{}, noCluster()
	}
	d.noteReplicas(s)
	_, up := s.inService()
	was := s.Cluster.Replicas
	switch {
	case c.Replicas == was:
		return Txn{}, nil
	case c.Replicas < 1 || c.Replicas > MaxReplicas:
		return Txn{}, refused("the number of replicas must be 1 to %d, got %d", MaxReplicas, c.Replicas)
	case c.Seen != 0 && c.Seen < d.replicas.since:
		return Txn{}, refused("the number of replicas is %d, and may have changed since this request was made: repeat it if you still want %d",
			was, c.Replicas)
	case c.Replicas < was && s.Cluster.Level < levelFewerReplicas:
		return Txn{}, refused("fewer replicas need feature level %d: upgrade all nodes, and run `holdfast cluster upgrade` first", levelFewerReplicas)
	case c.Replicas < was && !c.Force:
		return Txn{}, refused("lowering the number of replicas from %d to %d deletes copies of the data: confirm it with --force", was, c.Replicas)
	case c.Replicas > up && !c.Force:
		return Txn{}, refused("%d replicas need as many nodes, and the cluster uses %d: add nodes first, or confirm it with --force", c.Replicas, up)
	}
	next := s.Cluster
	next.Replicas = c.Replicas
	t := s.change(next)
	t.Notes = append(t.Notes, fmt.Sprintf("the number of replicas changes from %d to %d: %s", was, c.Replicas, requested))
	return *t, nil
}
