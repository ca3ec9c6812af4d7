package oracle

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// partitionRead is the read of a RANGE or a RANGE_CHECK in one of its partitions.
type partitionRead struct {
	raftcheck.Read
	// replica is nil if the node had none when the request arrived.
	replica *replica.Replica
}

// followList takes the steps of a RANGE or a RANGE_CHECK, which is a linearizable read in each
// partition that the response does not refer to another node.
func (s *specification) followList(m *cluster.Member, req *kvpb.Request) (answered func(*kvpb.Response)) {
	if s == nil {
		return nil
	}
	partitions, isCheck := req.Range.GetPartitions(), req.Kind == kvpb.RequestKind_RANGE_CHECK
	reads := make([]partitionRead, len(partitions))
	for i, p := range partitions {
		switch rep := m.Replica(raft.GroupID(p)); {
		case rep == nil:
		case isCheck:
			reads[i] = partitionRead{s.replica(rep.Group(), rep.ID()).BeginRead(), rep}
		default:
			reads[i] = partitionRead{s.replica(rep.Group(), rep.ID()).BeginList(), rep}
		}
	}
	return func(resp *kvpb.Response) {
		defer delete(s.checkedAt, req)
		served := 0
		for i, p := range partitions {
			read := reads[i]
			elsewhere := slices.ContainsFunc(resp.Range.GetElsewhere(), func(e *kvpb.RoutingPartition) bool { return e.Partition == p })
			if resp.Code != kvpb.Code_OK || elsewhere {
				read.End()
				continue
			}
			switch {
			case read.replica == nil || read.replica != m.Replica(raft.GroupID(p)):
				read.End() // The replica that serves the read is newer than the request.
			case isCheck:
				read.Serve(s.checkedAt[req][read.replica.Group()])
			default:
				read.Serve(resp.Range.Indexes[served])
			}
			served++
		}
	}
}

// RangeUnchanged implements node.RequestObserver.
func (s *specification) RangeUnchanged(req *kvpb.Request, m *machine.Machine, index uint64) {
	if s.checkedAt[req] == nil {
		s.checkedAt[req] = map[raft.GroupID]uint64{}
	}
	s.checkedAt[req][m.Group()], _ = m.Applied()
	s.RangeValidated(m, kvop.Range{From: req.Range.From, To: req.Range.To}, index)
}

// CutBegan implements node.RequestObserver.
func (s *specification) CutBegan(led []*replica.Replica) front.CutObserver {
	c := make(cut, len(led))
	for i, rep := range led {
		c[i] = s.replica(rep.Group(), rep.ID()).BeginCut()
	}
	return c
}

// cut follows a cut in each of its partitions.
type cut []raftcheck.Cut

// Ended implements front.CutObserver.
func (c cut) Ended(views machine.Cut) {
	for i, read := range c {
		if views == nil {
			read.End()
		} else {
			read.Serve(views[i].Index())
		}
	}
}

// PageRead implements front.CutObserver.
func (c cut) PageRead(views machine.Cut) {
	for i, read := range c {
		read.Show(views[i].Index())
	}
}
