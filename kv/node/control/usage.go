package control

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// sizesEvery is the number of reports between two measurements of the groups' sizes.
	sizesEvery = 10
	// loadReports is the approximate number of reports over which the load is averaged.
	loadReports = 4
)

// usage measures the node's load and the sizes of its groups, for the reports to the driver.
type usage struct {
	host     env.Executor
	replicas Replicas
	// sizer and sampleLoad are nil if the respective measurement is not available.
	sizer      env.Sizer
	sampleLoad func() int

	// sizes holds the approximate size of each group in the engine.
	sizes     map[raft.GroupID]uint64
	reports   int
	measuring bool
	// loadSum is loadReports times the average load, or 0 if the load is unknown.
	loadSum int
}

func newUsage(deps Deps) usage {
	sizer, _ := deps.Engine.(env.Sizer)
	return usage{host: deps.Host, replicas: deps.Replicas, sizer: sizer, sampleLoad: deps.Load, sizes: map[raft.GroupID]uint64{}}
}

// measureLoad is called once per report interval, and samples the load.
func (u *usage) measureLoad() {
	if u.sampleLoad == nil {
		return
	}
	if load := u.sampleLoad(); load == 0 || u.loadSum == 0 {
		u.loadSum = load * loadReports
	} else {
		u.loadSum += load - u.loadSum/loadReports
	}
}

// averageLoad returns the moving average of the load, so that a brief spike does not move leaders.
func (u *usage) averageLoad() int { return u.loadSum / loadReports }

// measureSizes is called once per report interval, and starts a measurement when one is due.
func (u *usage) measureSizes() {
	u.reports++
	if u.sizer == nil || u.measuring || u.reports%sizesEvery != 1 {
		return
	}
	u.measuring = true
	j := &sizeJob{usage: u}
	for r := range u.replicas.All() {
		j.groups = append(j.groups, r.Group())
	}
	u.host.Submit(env.LaneSnapshot, j)
}

// sizeJob measures the sizes of groups in the engine.
type sizeJob struct {
	usage  *usage
	groups []raft.GroupID
	sizes  []uint64
}

// Run implements env.Job. An error only leaves the remaining sizes unknown, because other reads
// will report a failed engine.
func (j *sizeJob) Run() {
	for _, g := range j.groups {
		size, err := j.usage.sizer.Size(machine.Span(g))
		if err != nil {
			return
		}
		j.sizes = append(j.sizes, size)
	}
}

// Done implements env.Job.
func (j *sizeJob) Done() {
	j.usage.measuring = false
	for i, size := range j.sizes {
		j.usage.sizes[j.groups[i]] = size
	}
}
