package operations

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleCertificates requires that nodes follow changes of their TLS directories as
// docs/operate/security.md says.
const OracleCertificates = "certificates"

// reloadBound is the documented time within which a node uses changed files.
const reloadBound = 10 * time.Second

// rotation replaces the CA of a healed cluster by the procedure in docs/operate/security.md. During
// the first step, one node has a certificate on disk that it must not use.
type rotation struct {
	run  *inprocess.Run
	next *secure.CA
	// nodes are the nodes that served an operator before the rotation.
	nodes []*inprocess.Node
}

// NewRotation replaces the CA of a healed cluster.
func NewRotation(r *inprocess.Run) *inprocess.Activity {
	if r.Cluster.PKI == nil || LosesMajority(r) || r.Plan.Has(plan.HangDisk) || r.Stream("rotates").IntN(3) == 0 {
		return nil
	}
	return &inprocess.Activity{Finale: func(ctx context.Context) error {
		return (&rotation{run: r, next: inprocess.NewCA(inprocess.ClusterName)}).play(ctx)
	}}
}

func (o *rotation) play(ctx context.Context) error {
	c, pki := o.run.Cluster, o.run.Cluster.PKI
	// One operator never gets a new certificate, and another gets it first.
	late, early := c.NewClient(secure.Operator, "late"), c.NewClient(secure.Operator, "early")
	expiry := map[*inprocess.Node]int64{}
	for _, n := range c.Nodes {
		if st := statusFor(ctx, late, n); st != nil && st.Failure == "" {
			o.nodes, expiry[n] = append(o.nodes, n), st.GetSecurity().GetCertificateExpires()
		}
	}
	if len(o.nodes) == 0 {
		return nil
	}
	renewed := func(n *inprocess.Node) bool {
		st := n.Status()
		return st != nil && st.GetSecurity().GetCertificateExpires() != expiry[n]
	}
	dirs := pki.Dirs()
	both := slices.Concat(pki.CA.Certificate, o.next.Certificate)
	for id, dir := range dirs {
		o.write(dir, secure.CAFile, both)
		if dir == early.TLSDir {
			o.issue(o.next, id, dir, time.Now())
		}
	}
	victim := o.spoil(pki)
	o.await(ctx, "does not trust the added CA", func(n *inprocess.Node) bool { return statusFor(ctx, early, n) != nil })
	if renewed(victim) {
		victim.Violate(OracleCertificates, "bad-certificate", "uses a certificate that it must reject")
	}
	maps.DeleteFunc(dirs, func(_ secure.Identity, dir string) bool { return dir == late.TLSDir })
	for id, dir := range dirs {
		o.issue(o.next, id, dir, yesterday())
	}
	o.await(ctx, "does not use its renewed certificate", renewed)
	for _, dir := range dirs {
		o.write(dir, secure.CAFile, o.next.Certificate)
	}
	pki.ReplaceCA(o.next)
	o.await(ctx, "still trusts the removed CA", func(n *inprocess.Node) bool { return statusFor(ctx, late, n) == nil })
	o.run.Count("CAs replaced", 1)
	_, err := o.run.Operator.ScanAll(ctx, absentKeys) // every partition must serve
	return err
}

// yesterday is a time of issue that gives a certificate another expiry than all earlier ones have.
func yesterday() time.Time { return time.Now().Add(-24 * time.Hour) }

// spoil gives a node a certificate that it must reject, and returns the node.
func (o *rotation) spoil(pki *inprocess.PKI) *inprocess.Node {
	s := o.run.Stream("rotation")
	n := plan.Pick(s, o.nodes...)
	id, dir := secure.NodeIdentity(inprocess.ClusterName, uint64(n.Number)), pki.NodeDir(n)
	switch s.IntN(4) {
	case 0:
		o.issue(pki.CA, secure.NodeIdentity(inprocess.ClusterName, uint64(n.Number+1)), dir, yesterday())
	case 1:
		o.issue(inprocess.NewCA(inprocess.ClusterName), id, dir, yesterday())
	case 2: // not valid yet
		o.issue(pki.CA, id, dir, time.Now().Add(7*24*time.Hour))
	default:
		o.issue(pki.CA, id, dir, yesterday())
		o.write(dir, secure.KeyFile, []byte("not a key"))
	}
	return n
}

func (o *rotation) issue(ca *secure.CA, id secure.Identity, dir string, at time.Time) {
	certificate, key, err := ca.Issue(id, nil, at)
	if err != nil {
		o.run.Undecided("the certificate of %v: %v", id, err)
	}
	o.write(dir, secure.CertificateFile, certificate)
	o.write(dir, secure.KeyFile, key)
}

// write replaces a file atomically, since nodes run in parallel.
func (o *rotation) write(dir, name string, content []byte) {
	temporary := filepath.Join(dir, "next")
	if err := errors.Join(os.WriteFile(temporary, content, 0o600), os.Rename(temporary, filepath.Join(dir, name))); err != nil {
		o.run.Undecided("replacing the CA: %v", err)
	}
}

// await requires that a condition holds within reloadBound for each node that still runs.
func (o *rotation) await(ctx context.Context, otherwise string, holds func(*inprocess.Node) bool) {
	deadline := time.Now().Add(reloadBound)
	for _, n := range o.nodes {
		for n.Status() != nil && !holds(n) && sleep.For(ctx, time.Second) {
			if time.Now().After(deadline) && !holds(n) {
				n.Violate(OracleCertificates, "reload", "%s after %v", otherwise, reloadBound)
			}
		}
	}
}

// statusFor returns the status that a node gives a client on a new connection, or nil.
func statusFor(ctx context.Context, from *inprocess.Client, n *inprocess.Node) *kvpb.NodeStatus {
	conn, err := from.DialGRPC(n)
	if err != nil {
		return nil
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	st, _ := kvpb.NewClusterClient(conn).Status(ctx, &kvpb.StatusRequest{})
	return st
}
