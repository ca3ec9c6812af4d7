package load

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

const leaseTTL = 5 * time.Second

// holdLeases keeps a native lease and one of a keyspace alive. The native one shares its client
// with the load. The other does not, because nodes renew such leases through a separate client.
func (d *driver) holdLeases() {
	const nativeID = 1<<63 | 1
	key := []byte("load/lease")
	begin := core.Op{Kind: core.BeginLease, Key: key, Lease: nativeID, TTL: leaseTTL}
	d.extend(d.clients[0], "native", begin, core.Renewal(nativeID, key), d.now()+leaseTTL)

	grant := &etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: 1, TTL: int64(leaseTTL / time.Second)}}
	renew := &etcdpb.Command{Renew: []uint64{1}}
	coordination := d.newClient()
	workload.MustStart(coordination.proc)
	d.extend(coordination, "keyspace", keyspaceOp(core.KeyspaceWrite, grant), keyspaceOp(core.KeyspaceWrite, renew), d.now()+leaseTTL)
}

// extend submits op, which must succeed before the lease expires, and then renews the lease three
// times per TTL.
func (d *driver) extend(c *client, name string, op, renewal core.Op, expires time.Duration) {
	sent := d.now()
	c.submit(op, expires-sent, func(ok bool, err error) {
		switch {
		case d.now() >= d.judgeAt():
		case !ok:
			d.violate("isolation/lease", "the %s lease of %v is lost, although a renewal was sent at %v: %v", name, leaseTTL, sent, err)
		default:
			d.count("leases renewed", 1)
			d.at(max(d.now(), sent+leaseTTL/3), func() { d.extend(c, name, renewal, renewal, sent+leaseTTL) })
		}
	})
}
