package nodestatus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// queryTimeout bounds the request to one node, so that an unresponsive node does not use up the
// time for the others.
const queryTimeout = 2 * time.Second

// Collect queries all nodes that can be found from the endpoints, and summarizes their status.
func Collect(ctx context.Context, endpoints []string) []Node {
	reports := QueryAll(ctx, endpoints)
	attach(reports, FindLagging(ctx, reports))
	return Summaries(reports)
}

// QueryAll queries the endpoints, and then the members that they name. The reports are sorted by
// node id, followed by the nodes that did not respond.
func QueryAll(ctx context.Context, endpoints []string) []Report {
	reports := Query(ctx, endpoints)
	var more []string
	for _, rep := range reports {
		for _, m := range rep.Status.GetMembers() {
			if !slices.Contains(endpoints, m.ClientAddress) && !slices.Contains(more, m.ClientAddress) {
				more = append(more, m.ClientAddress)
			}
		}
	}
	reports = append(reports, Query(ctx, more)...)
	slices.SortStableFunc(reports, func(a, b Report) int {
		// Without a response the id is 0, and 0-1 wraps around to the largest number.
		return cmp.Compare(a.Status.GetNode()-1, b.Status.GetNode()-1)
	})
	return dropDuplicates(reports)
}

// dropDuplicates keeps one report for each node, because a node may have several addresses.
func dropDuplicates(reports []Report) []Report {
	return slices.CompactFunc(reports, func(a, b Report) bool {
		return a.Status != nil && b.Status != nil && a.Status.Node == b.Status.Node && a.Status.Cluster == b.Status.Cluster
	})
}

// Query queries nodes concurrently. The reports are in the order of the addresses.
func Query(ctx context.Context, addresses []string) []Report {
	reports := make([]Report, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			s, err := QueryNode(ctx, address)
			reports[i] = Report{Endpoint: address, Status: s, Err: err}
		})
	}
	wg.Wait()
	return reports
}

// QueryNode returns the status of one node.
func QueryNode(ctx context.Context, address string) (*kvpb.NodeStatus, error) {
	return query(ctx, address, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.NodeStatus, error) {
		return c.Status(ctx, &kvpb.StatusRequest{})
	})
}

// QueryPlacement returns the placement as one node knows it. A node that does not know the
// placement says so in its response.
func QueryPlacement(ctx context.Context, address string) (*kvpb.PlacementResponse, error) {
	return query(ctx, address, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.PlacementResponse, error) {
		return c.Placement(ctx, &kvpb.PlacementRequest{})
	})
}

// ErrUnsupported means that a node is too old to support a request.
var ErrUnsupported = errors.New("its version does not support the request")

// QueryRecent returns the measurements that one node took during the last hour.
func QueryRecent(ctx context.Context, address string) (*kvpb.RecentResponse, error) {
	unsupported := false
	response, err := query(ctx, address, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.RecentResponse, error) {
		r, err := c.Recent(ctx, &kvpb.RecentRequest{})
		unsupported = connect.Unsupported(err)
		return r, err
	})
	if unsupported {
		return nil, ErrUnsupported
	}
	return response, err
}

// query makes one call to a node, within queryTimeout.
func query[A any](ctx context.Context, address string, call func(context.Context, kvpb.ClusterClient) (*A, error)) (*A, error) {
	conn, err := connect.Open(ctx, address)
	if err != nil {
		return nil, errors.New(connect.Cause(err))
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	response, err := call(ctx, kvpb.NewClusterClient(conn))
	if dial.Refused(err) {
		return nil, accessError(connect.Cause(err))
	}
	if err != nil {
		return nil, errors.New(connect.Cause(err))
	}
	return response, nil
}

// Level returns the highest feature level that a node has reported, or 0.
func Level(reports []Report) (level uint32) {
	for _, r := range reports {
		level = max(level, r.Status.GetLevel())
	}
	return level
}
