package control

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
)

const (
	// confirmEvery is how often a node asks the driver. Once its confirmation is older than
	// askAllAfter, it asks all nodes, every confirmRetry.
	confirmEvery = time.Second
	askAllAfter  = 2 * time.Second
	confirmRetry = 200 * time.Millisecond
	// driverPatience is how long after its start a node only relies on the driver. A crash may have
	// cost it the newest list, and a power failure may have done that to all nodes.
	driverPatience = 10 * time.Second
)

// Confirmation says how far a node may rely on its list of users.
type Confirmation struct {
	// Until is when the list may no longer be used to authorize access to keys.
	Until env.Instant
	// Frozen is set as long as no replica has been in touch with a leader after Until. The node then
	// has no value that was written later, so it may still serve stale reads.
	Frozen bool
}

// Confirmer keeps a node from acting on an old list of users after a restart, a pause or a
// partition (NODE-41).
//
// The node regularly asks the driver for the version of the list. If it has that version, it may
// use its list for users.ConfirmedFor, counted from the question, so an answer that was delayed
// proves nothing. Without a driver, a majority of all nodes takes its place, because partitions
// must outlast an outage of the metadata group.
type Confirmer struct {
	local
	dir    *Directory
	driver *Driver
	// notify is nil if the node has no clients to authorize. It then only answers other nodes.
	notify  func(Confirmation)
	current Confirmation
	// next is when to ask again.
	next env.Instant
	// trustedFrom is when the list of this node begins to count towards a majority.
	trustedFrom env.Instant
	// agreed has, for each node, the last question to which it knew no newer list.
	agreed map[env.NodeID]env.Instant
}

func newConfirmer(l local, dir *Directory, driver *Driver) *Confirmer {
	now := l.host.Now()
	return &Confirmer{
		local: l, dir: dir, driver: driver, current: Confirmation{Until: now, Frozen: true},
		trustedFrom: now.Add(driverPatience), agreed: map[env.NodeID]env.Instant{},
	}
}

// OnChange calls f with the confirmation, now and whenever it changes. It never calls f in an
// unsharded cluster, which has no list.
func (c *Confirmer) OnChange(f func(Confirmation)) {
	if c.cfg.sharded() {
		c.notify = f
		f(c.current)
	}
}

// Turn asks if that is due, and returns when it must be called again.
func (c *Confirmer) Turn(now env.Instant) env.Instant {
	if c.notify == nil || c.dir.table == nil || c.dir.IsRemoved(c.cfg.ID) {
		return env.Never
	}
	if now < c.next {
		return c.next
	}
	if c.dir.Level() < feature.LevelPermissions {
		// Other nodes may run a program that does not answer.
		c.confirm(now)
		c.next = now.Add(confirmEvery)
		return c.next
	}
	overdue := c.current.Until.Sub(now) < users.ConfirmedFor-askAllAfter
	c.next = now.Add(confirmEvery)
	if overdue {
		c.next = now.Add(confirmRetry)
	}
	question := envelope.UsersCheck{Run: c.cfg.Seed, Asked: now}
	for _, id := range append(c.dir.otherNodes(), c.cfg.ID) {
		if overdue || id == c.dir.driverNode {
			c.send(id, question)
		}
	}
	return c.next
}

// NoteReplicas must be called after the replicas have had their turn, which is before they apply
// the entries that they have received in it.
func (c *Confirmer) NoteReplicas(now env.Instant) env.Instant {
	if c.notify == nil || now < c.current.Until || !c.current.Frozen {
		return env.Never
	}
	for r := range c.replicas.All() {
		if r.Raft().InTouch(time.Duration(now)) {
			c.current.Frozen = false
			c.notify(c.current)
			break
		}
	}
	return env.Never
}

// Receive processes a question or an answer. It returns false if it drops the payload.
func (c *Confirmer) Receive(_ env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil || c.dir.table == nil {
		return false
	}
	c.handle(from, m.UsersCheck)
	return true
}

func (c *Confirmer) send(to env.NodeID, m envelope.UsersCheck) {
	if to == c.cfg.ID {
		c.handle(to, m)
		return
	}
	c.host.Send(to, env.ChannelControl, envelope.AppendUsersCheck(nil, m))
}

func (c *Confirmer) handle(from env.NodeID, m envelope.UsersCheck) {
	switch {
	case m.Step == envelope.UsersQuestion:
		c.answer(from, m)
	case c.notify == nil, m.Run != c.cfg.Seed:
	case m.Version > c.dir.table.UsersVersion:
		// The Agent gets the newer table in the response to its next report.
	case m.Step == envelope.UsersOfDriver:
		c.trustedFrom = min(c.trustedFrom, m.Asked)
		c.confirm(m.Asked)
	default:
		c.agreed[from] = max(c.agreed[from], m.Asked)
		c.countAgreement()
	}
}

// answer tells a node the version of this node's list.
func (c *Confirmer) answer(to env.NodeID, m envelope.UsersCheck) {
	if meta := c.leading(placement.MetaGroup); meta != nil {
		c.replicas.Use(meta).Read(&driverAnswer{confirmer: c, to: to, check: m, term: meta.Raft().Term()})
	}
	if c.host.Now() >= c.trustedFrom {
		m.Step = envelope.UsersOfPeer
		m.Version = c.dir.table.UsersVersion
		c.send(to, m)
	}
}

// countAgreement confirms the list as of the last question to which a majority knew no newer one.
func (c *Confirmer) countAgreement() {
	nodes := append(c.dir.otherNodes(), c.cfg.ID)
	var times []env.Instant
	for _, id := range nodes {
		if asked, ok := c.agreed[id]; ok {
			times = append(times, asked)
		}
	}
	if majority := len(nodes)/2 + 1; len(times) >= majority {
		slices.Sort(times)
		c.confirm(times[len(times)-majority])
	}
}

// confirm records that the list was current at a time.
func (c *Confirmer) confirm(at env.Instant) {
	if until := at.Add(users.ConfirmedFor); until > max(c.current.Until, c.host.Now()) {
		c.current = Confirmation{Until: until, Frozen: true}
		c.notify(c.current)
	}
}

// driverAnswer is a linearizable read that only proves that this node is still the driver.
type driverAnswer struct {
	confirmer *Confirmer
	to        env.NodeID
	check     envelope.UsersCheck
	term      uint64
}

// Read implements replica.Reader.
func (*driverAnswer) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader. The table of a driver that has read the records in its term
// has every change that an operator has seen succeed.
func (a *driverAnswer) ReadDone(uint64) {
	c := a.confirmer
	if c.driver.activeIn(a.term) && c.driver.bootstrapped() {
		a.check.Step = envelope.UsersOfDriver
		a.check.Version = c.dir.table.UsersVersion
		c.send(a.to, a.check)
	}
}

// ReadDropped implements replica.Reader. The node asks again.
func (*driverAnswer) ReadDropped(replica.Drop) {}
