package keyspaces

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/netsim"
)

// reference holds the real keyspaces of a partition, as a replica that never restarts. It shows the
// model when a keyspace compacts itself, which the log does not.
type reference struct {
	*keyspace.Set
	engine env.Engine
	now    keyspace.Now
}

func newReference() *reference {
	engine, err := memory.Open(netsim.NewDisk(0, netsim.DiskConfig{}), "engine", memory.Options{})
	mustSucceed(err)
	set, err := keyspace.Open(engine, []byte("k"))
	mustSucceed(err)
	// The lease time of a state machine starts at 1.
	return &reference{Set: set, engine: engine, now: keyspace.Now{Lease: 1, Margin: machine.LeaseResolution}}
}

func mustSucceed(err error) {
	if err != nil {
		panic("workload: the reference of the keyspaces has failed: " + err.Error())
	}
}

// inBatch executes one entry.
func (r *reference) inBatch(do func(keyspace.Writer) error) {
	batch := r.engine.NewBatch()
	mustSucceed(do(batch))
	mustSucceed(r.engine.Apply(batch))
	r.EndBatch()
}

func (r *reference) execute(part *machine.KeyspacePart) {
	r.inBatch(func(w keyspace.Writer) error {
		_, err := r.Apply(part.Name, part.Request, r.now, w)
		return err
	})
}

func (r *reference) advance(elapsed time.Duration, budget int) {
	r.now.Lease += elapsed
	if budget > 0 && r.Due() <= r.now.Lease {
		r.inBatch(func(w keyspace.Writer) error { return r.Advance(r.now, budget, w) })
	}
}

func (r *reference) query(name string, q *etcdpb.Query) *etcdpb.Reply {
	reply, _, err := r.Query([]byte(name), encode(q), r.now)
	mustSucceed(err)
	return decode(reply)
}

func (r *reference) summary(name string) *etcdpb.Summary {
	return r.query(name, &etcdpb.Query{Summary: true}).Summaries[0]
}
