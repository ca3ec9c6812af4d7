package operations

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleMonitoring requires that metrics, probes and the operators' read-only calls describe the
// cluster as docs/reference/metrics.md says.
const OracleMonitoring = "monitoring"

// monitoring does what Prometheus, a service manager and the console do to a cluster. One goroutine
// at a time uses it.
type monitoring struct {
	run    *inprocess.Run
	random *rand.Rand
	http   inprocess.Prober
	// counters has the last value of each counter, and ready the processes that were ready.
	counters map[*inprocess.Process]map[string]float64
	ready    map[*inprocess.Process]bool
	// tables describes each version of the routing table.
	tables map[uint64]string
}

// NewMonitoring probes and scrapes the nodes during the faults, as monitoring systems do.
func NewMonitoring(r *inprocess.Run) *inprocess.Activity {
	s := r.Stream("monitoring")
	if s.IntN(2) == 0 {
		return nil
	}
	m := &monitoring{
		run: r, random: s, http: inprocess.NewProber(r),
		counters: map[*inprocess.Process]map[string]float64{}, ready: map[*inprocess.Process]bool{}, tables: map[uint64]string{},
	}
	return &inprocess.Activity{Attack: m.attack, Finish: m.finish}
}

func (m *monitoring) violate(n *inprocess.Node, aspect, format string, args ...any) {
	n.Violate(OracleMonitoring, aspect, format, args...)
}

// attack looks at two nodes, so that it sees the same process several times.
func (m *monitoring) attack(ctx context.Context) {
	const rounds = 8
	r := m.run
	o := inprocess.NewOperator(r)
	defer o.Close()
	nodes := []*inprocess.Node{plan.Pick(m.random, r.Cluster.Nodes[:r.Plan.Nodes]...), plan.Pick(m.random, r.Cluster.Nodes...)}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.watchHealth(ctx, o, nodes[0]) })
	for sleep.For(ctx, plan.Between(m.random, 0, 2*r.Plan.HealAt/rounds)) {
		n := plan.Pick(m.random, nodes...)
		_ = m.probe(ctx, n) // a node under attack may be unreachable, or not ready
		m.scrape(ctx, n)
		m.ask(ctx, o, n)
	}
}

// finish requires that the members become ready, unless the plan may have left one without a role.
func (m *monitoring) finish(ctx context.Context) error {
	r := m.run
	if slices.ContainsFunc(r.Plan.Faults, func(f plan.Fault) bool { return f.Kind.Changes() || f.Kind == plan.HangDisk }) {
		return nil
	}
	o := inprocess.NewOperator(r)
	defer o.Close()
	for _, n := range r.Cluster.Nodes[:r.Plan.Nodes] {
		for n.Server() != nil {
			err := m.probe(ctx, n)
			if err == nil {
				r.Count("nodes that were ready after healing", 1)
				break
			}
			if !sleep.For(ctx, 50*time.Millisecond) {
				return fmt.Errorf("%v: %w", n, err)
			}
		}
	}
	if leader := r.Cluster.FirstLeader(); leader != nil {
		m.scrape(ctx, leader)
		m.ask(ctx, o, leader)
		m.listServices(ctx, o, leader)
	}
	return nil
}

// probe returns nil if the node is alive and ready. A ready node must stay ready until it stops,
// except while a fault stalls it.
func (m *monitoring) probe(ctx context.Context, n *inprocess.Node) error {
	// A stall ends with the next quick write, and the probes learn of that at their next poll.
	const stallOutlastsFault = time.Second
	for _, path := range []string{"/readyz", "/livez"} {
		asked := time.Now()
		p, status, body, err := m.http.Get(ctx, n, path)
		stalledByFault := strings.Contains(body, "the node is stalled") && n.HeldUpSince(asked.Add(-stallOutlastsFault))
		switch {
		case err != nil:
			return err
		case status == http.StatusOK:
			m.ready[p] = true
			continue
		case status != http.StatusServiceUnavailable || strings.TrimSpace(body) == "":
			m.violate(n, "probe", "responded to %s with %d %q", path, status, body)
		case path == "/readyz" && m.ready[p] && p.MustServe() && !stalledByFault:
			m.violate(n, "ready", "was ready and still runs, but responded with %q", body)
		}
		return fmt.Errorf("%s: %s", path, body)
	}
	return nil
}

// scrape checks the node's metrics against each other, and against the previous scrape.
func (m *monitoring) scrape(ctx context.Context, n *inprocess.Node) {
	p, status, body, err := m.http.Get(ctx, n, "/metrics")
	if err != nil {
		return
	}
	counters, gauges, err := inprocess.ParseMetrics(body)
	if status != http.StatusOK || err != nil {
		m.violate(n, "metrics", "responded to /metrics with %d (%v): %.300s", status, err, body)
		return
	}
	for series, before := range m.counters[p] {
		// The series of a peer last only as long as the node knows that peer.
		if now, found := counters[series]; (!found || now < before) && !strings.HasPrefix(series, "holdfast_peer_") {
			m.violate(n, "counter", "reported %s as %v, and later as %v", series, before, now)
		}
	}
	m.counters[p] = counters
	for _, pair := range [][2]string{
		{"holdfast_groups_led", "holdfast_groups_held"},
		{"holdfast_groups_leaderless", "holdfast_groups_held"},
		{"holdfast_groups_restoring", "holdfast_groups_led"},
	} {
		if gauges[pair[0]] > gauges[pair[1]] {
			m.violate(n, "gauge", "reported %s as %v, but %s as %v", pair[0], gauges[pair[0]], pair[1], gauges[pair[1]])
		}
	}
	partitions := 0.0
	for series, value := range gauges {
		if strings.HasPrefix(series, "holdfast_partitions{") {
			partitions += value
		}
	}
	if groups := len(m.run.Cluster.Groups()); partitions > float64(groups) || gauges["holdfast_groups_held"] > float64(groups) {
		m.violate(n, "gauge", "reported %v partitions and holds %v, but the cluster has %d", partitions, gauges["holdfast_groups_held"], groups)
	}
	m.run.Count("metrics checked", int64(len(counters)+len(gauges)))
}

// ask makes the calls of `cluster status` and of the console.
func (m *monitoring) ask(ctx context.Context, o *inprocess.Operator, n *inprocess.Node) {
	conn, err := o.Connect(n)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.run.Plan.Settings.ElectionTimeout)
	defer cancel()
	c := kvpb.NewClusterClient(conn)
	st, err := c.Status(ctx, &kvpb.StatusRequest{})
	if err != nil {
		return
	}
	if st.Node != uint64(n.Number) || st.ClusterName != inprocess.ClusterName || st.Sharded != m.run.Plan.Sharded() || st.GetSecurity().GetTls() != m.run.Variant.TLS {
		m.violate(n, "status", "describes itself as %v", st)
	}
	if recent, err := c.Recent(ctx, &kvpb.RecentRequest{}); err == nil {
		ordered := slices.IsSortedFunc(recent.Samples, func(a, b *kvpb.Sample) int { return int(b.AgeMs) - int(a.AgeMs) })
		if recent.Node != st.Node || !ordered || !slices.IsSorted(recent.LatencyBounds) || !slices.IsSorted(recent.CommitBounds) {
			m.violate(n, "recent", "has the recent measurements %v", recent)
		}
	}
	if resp, err := c.Placement(ctx, &kvpb.PlacementRequest{}); err == nil && resp.Code == kvpb.Code_OK {
		m.checkPlacement(n, resp)
	}
	m.run.Count("statuses checked", 1)
}

// checkPlacement requires that all nodes describe a version of the table in the same way.
func (m *monitoring) checkPlacement(n *inprocess.Node, resp *kvpb.PlacementResponse) {
	var table strings.Builder
	wanted := map[uint64]uint32{}
	for _, g := range resp.Groups {
		fmt.Fprintf(&table, "group %d in epoch %d on %v; ", g.Group, g.Epoch, g.Wanted)
		for _, node := range g.Wanted {
			if !g.Metadata {
				wanted[node]++
			}
		}
	}
	for _, x := range resp.Nodes {
		fmt.Fprintf(&table, "node %d is %s with weight %d in zone %q; ", x.Node, x.State, x.Weight, x.Zone)
		if x.Wanted != wanted[x.Node] || x.Alive && x.Dead {
			m.violate(n, "placement", "describes a node as %v, with the partitions %v", x, resp.Groups)
		}
	}
	if other, known := m.tables[resp.TableVersion]; known && other != table.String() {
		m.run.Report(verdict.Violationf(OracleMonitoring, "table", "table %d is %q on %v, but was %q before", resp.TableVersion, &table, n, other))
	}
	m.tables[resp.TableVersion] = table.String()
}

// watchHealth keeps a watch of the health service open, which must not hold up a graceful stop. A
// process must not serve operators again once it has stopped serving them. Being cut off only
// affects the health of the other services.
func (m *monitoring) watchHealth(ctx context.Context, o *inprocess.Operator, n *inprocess.Node) {
	conn, err := o.Connect(n)
	for ; err == nil && ctx.Err() == nil; sleep.For(ctx, m.run.Plan.Settings.ElectionTimeout) {
		stream, err := healthpb.NewHealthClient(conn).Watch(ctx, &healthpb.HealthCheckRequest{Service: kvpb.Cluster_ServiceDesc.ServiceName})
		for served, ended := false, false; err == nil; {
			var resp *healthpb.HealthCheckResponse
			if resp, err = stream.Recv(); err != nil {
				break
			}
			serving := resp.Status == healthpb.HealthCheckResponse_SERVING
			if serving && ended {
				m.violate(n, "health", "reported that it serves after it had stopped serving")
			}
			served, ended = served || serving, served && !serving
			m.run.Count("changes of health seen", 1)
		}
	}
}

// listServices requires that tools such as grpcurl find the services by reflection.
func (m *monitoring) listServices(ctx context.Context, o *inprocess.Operator, n *inprocess.Node) {
	ctx, cancel := context.WithTimeout(ctx, m.run.Plan.Settings.ElectionTimeout)
	defer cancel()
	conn, err := o.Connect(n)
	if err != nil {
		return
	}
	stream, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(ctx)
	if err != nil || stream.Send(&reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}}) != nil {
		return
	}
	resp, err := stream.Recv()
	isKV := func(s *reflectionpb.ServiceResponse) bool { return s.Name == kvpb.KV_ServiceDesc.ServiceName }
	if err == nil && !slices.ContainsFunc(resp.GetListServicesResponse().GetService(), isKV) {
		m.violate(n, "reflection", "lists the services %v", resp)
	}
}
