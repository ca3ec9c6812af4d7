package placement

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// DriverConfig sets the timeouts and limits of a driver. Drivers may be configured differently,
// which affects only speed and load.
type DriverConfig struct {
	// ReportEvery is how often nodes report. A node that misses four reports gets no new replicas.
	ReportEvery time.Duration
	// DeadAfter is the time without reports after which a node is dead and its replicas are
	// replaced; at least 4 times ReportEvery.
	DeadAfter time.Duration
	// FlapDamping is how long a node that was dead must report before it gets replicas again. It
	// doubles with each further death, up to 64 times, and is reset when the node has stayed alive
	// for that long again.
	FlapDamping time.Duration
	// MaxMoves limits the number of partitions that move at a time, from 1 to 64. MaxMovesPerNode
	// limits the number that one node receives or, as leader, sends.
	MaxMoves        int
	MaxMovesPerNode int
	// GatherAfter is how long the load must stay low before leaders are concentrated on a few
	// nodes. 0 means never.
	GatherAfter time.Duration
	// Expect is the expected number of initial members, or 0 if unknown. Partitions are created
	// when enough nodes have joined to hold all replicas, or after ExpectFor.
	Expect    int
	ExpectFor time.Duration
}

// DefaultDriverConfig suits clusters whose nodes restart within minutes.
func DefaultDriverConfig() DriverConfig {
	return DriverConfig{
		ReportEvery: time.Second, DeadAfter: 5 * time.Minute, FlapDamping: time.Minute, MaxMoves: 8, MaxMovesPerNode: 2,
		GatherAfter: time.Minute, ExpectFor: 30 * time.Second,
	}
}

const (
	// maxMoves bounds DriverConfig.MaxMoves, so that the changes of a Step fit into one
	// transaction.
	maxMoves = 64
	// suspectAfter is how many missing reports make a node ineligible for new replicas.
	suspectAfter = 4
	// EarlyReports is how many times per report interval a node may report that a move has ended,
	// and the driver may start the next ones.
	EarlyReports = 20
)

// Check validates the configuration.
func (c *DriverConfig) Check() error {
	switch {
	case c.ReportEvery <= 0:
		return fmt.Errorf("placement: ReportEvery is %v, it must be positive", c.ReportEvery)
	case c.DeadAfter < suspectAfter*c.ReportEvery:
		return fmt.Errorf("placement: DeadAfter is %v, it must be at least %d times ReportEvery, %v", c.DeadAfter, suspectAfter, c.ReportEvery)
	case c.FlapDamping < 0 || c.GatherAfter < 0:
		return fmt.Errorf("placement: FlapDamping is %v and GatherAfter %v, they must not be negative", c.FlapDamping, c.GatherAfter)
	case c.MaxMoves < 1 || c.MaxMoves > maxMoves:
		return fmt.Errorf("placement: MaxMoves is %d, it must be 1 to %d", c.MaxMoves, maxMoves)
	case c.MaxMovesPerNode < 1:
		return fmt.Errorf("placement: MaxMovesPerNode is %d, it must be at least 1", c.MaxMovesPerNode)
	}
	return nil
}

// Driver decides how the table changes. The leader of the metadata group creates one when it is
// elected. See the package comment for its contract.
type Driver struct {
	cfg DriverConfig
	// began is when the driver was created or last resumed after a pause. called is when it was
	// last called.
	began, called env.Instant

	contacts map[origin]*contact
	views    map[uint64]*view
	goal     goal
	leaders  leaders
	copyRate copyRate
	replicas knownReplicas
	events   []string

	// stepped is when Step was last called, and due is when it must be called even if no report
	// arrives. fresh is set if a report has arrived since the last Step, and moved if one of them
	// showed that a group has another leader or configuration.
	stepped, due env.Instant
	fresh, moved bool
}

// New returns a driver without any reports. It panics if cfg.Check fails.
func New(cfg DriverConfig, now env.Instant) *Driver {
	if err := cfg.Check(); err != nil {
		panic(err.Error())
	}
	return &Driver{
		cfg: cfg, began: now, called: now, contacts: make(map[origin]*contact), views: make(map[uint64]*view), stepped: now, due: now,
		copyRate: copyRate{since: now},
	}
}

// Step returns the next change of the table, empty if there is none. Call it again when the
// transaction has succeeded or failed, with a State that is not older, and at Deadline. It may be
// called with any State at any time: a decision on a stale State has no effect (PLACE-1).
func (d *Driver) Step(now env.Instant, s *State) Txn {
	d.checkPause(now)
	d.stepped, d.fresh, d.moved = now, false, false
	if !s.Bootstrapped() {
		d.due = env.Never
		return Txn{}
	}
	d.noteTable(now, s)
	d.noteReplicas(s)
	d.updateObstacles(now, s)
	b := d.observe(now, s)
	d.noteConditions(b)
	d.due = d.nextDue(now)
	d.updateGoal(b)
	d.updateLeaders(b)
	t := d.create(b)
	if t.Empty() {
		t = d.retarget(b)
	}
	return t
}

// Deadline returns the latest time for the next call of Step: when the liveness of a node changes,
// soon after a report, and otherwise after a few report intervals. It is env.Never if the cluster
// is not bootstrapped.
func (d *Driver) Deadline() env.Instant {
	switch {
	case d.moved:
		return min(d.due, d.stepped.Add(d.cfg.ReportEvery/EarlyReports))
	case d.fresh:
		return min(d.due, d.stepped.Add(d.cfg.ReportEvery/4))
	}
	return d.due
}
