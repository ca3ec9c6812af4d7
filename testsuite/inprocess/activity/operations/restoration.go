package operations

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// hasUsers reports whether the run's cluster can have a list of users.
func hasUsers(r *inprocess.Run) bool { return r.Variant.TLS && r.Plan.Sharded() }

// NewRestoration restores one of the run's backups into a single node with other partitions.
// Without faults and workloads that costs little, so it can be part of far more runs than
// Plan.Restored.
func NewRestoration(r *inprocess.Run) *inprocess.Activity {
	drawn := r.Stream("ends-with-restore").IntN(2) == 0 || hasUsers(r)
	if !drawn || r.Plan.Restored != nil {
		return nil
	}
	s := r.Stream("restoration")
	p := &plan.Plan{Version: plan.Version, Seed: r.Plan.Seed, Nodes: 1, Clients: 1, Settings: plan.ServerSettings()}
	if partitions := plan.Pick(s, 0, 2, 3, 5); partitions > 0 || hasUsers(r) {
		p.Sharding = &plan.Sharding{
			Partitions: max(partitions, 1), Replicas: 1, KeyTags: s.IntN(2) == 0, ReportEvery: 200 * time.Millisecond, DeadAfter: time.Minute, MaxMoves: 1,
		}
	}
	return &inprocess.Activity{NeedsBackup: true, Finale: func(ctx context.Context) error {
		if r.Backup == nil {
			return nil
		}
		c := r.NewCluster("restored", p)
		for _, k := range r.Histories {
			c.ServeKeyspace(k.Name)
		}
		if c.PKI != nil && len(r.Histories) > 0 { // for checkSchemes
			c.Configure = append(c.Configure, func(_ *inprocess.Node, cfg *server.Config) { cfg.TLSOptional = true })
		}
		n, operator := c.Node(1), c.NewClient(secure.Operator, "operator")
		if err := n.Start(); err != nil {
			return err
		}
		defer n.Stop()
		res, err := clients.RestoreAndCheck(ctx, clients.Config{
			Plan:     p,
			Connect:  func(int) client.Config { return operator.Config() },
			DialGRPC: func(_, _ int) (*grpc.ClientConn, error) { return operator.DialGRPC(n) },
		}, r.Backup)
		if res != nil {
			adopt(r, &res.Case)
		}
		if err == nil {
			err = inprocess.Persist(ctx, func(ctx context.Context) error { return checkRestoredKeyspaces(ctx, r, n, operator) })
		}
		if err == nil && hasUsers(r) {
			err = inprocess.Persist(ctx, func(ctx context.Context) error { return restoreUsers(ctx, r, n, operator) })
		}
		if err == nil {
			err = checkTinyLimits(ctx, n, operator)
		}
		if err != nil {
			return fmt.Errorf("the restored cluster: %w\n%s", err, c.Describe())
		}
		return nil
	}}
}

// restoreUsers copies the users of the run's cluster to a node of a new one, and compares them.
func restoreUsers(ctx context.Context, r *inprocess.Run, n *inprocess.Node, operator *inprocess.Client) error {
	export, source := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT}, r.Cluster.FirstLeader()
	if source == nil {
		return errors.New("the old cluster has no driver")
	}
	saved, err := callAccess(ctx, r.Operator, source, export)
	if err != nil || len(saved.Users) == 0 {
		return err
	}
	if _, err := callAccess(ctx, operator, n, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_RESTORE, List: saved.List}); err != nil {
		return err
	}
	restored, err := callAccess(ctx, operator, n, export)
	if err != nil {
		return err
	}
	if !bytes.Equal(restored.List, saved.List) || restored.Restricted != saved.Restricted {
		return fmt.Errorf("it has the users {%v} in place of {%v}", restored, saved)
	}
	r.Count("lists of users restored", 1)
	return nil
}

func callAccess(ctx context.Context, from *inprocess.Client, n *inprocess.Node, req *kvpb.AccessRequest) (*kvpb.AccessResponse, error) {
	conn, err := from.DialGRPC(n)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	resp, err := kvpb.NewClusterClient(conn).Access(ctx, req)
	if err == nil && resp.Code != kvpb.Code_OK {
		err = fmt.Errorf("%v responded to %v with %v: %s", n, req.Action, resp.Code, resp.Message)
	}
	return resp, err
}

// adopt adds what another check has found to the run.
func adopt(r *inprocess.Run, c *verdict.Case) {
	for i := range c.Violations {
		r.Report(&c.Violations[i])
	}
	r.Add(&verdict.Case{Evidence: c.Evidence, Undecided: c.Undecided})
}
