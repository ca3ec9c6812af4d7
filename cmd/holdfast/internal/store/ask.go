package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// askTime bounds the question to one node, so that a silent one does not use up the time for the
// others.
const askTime = 2 * time.Second

// Status implements Store.
func (r *remote) Status(ctx context.Context) ([]NodeReport, error) {
	reports := AskAll(ctx, r.endpoints)
	attach(reports, Health(ctx, reports))
	return reports, nil
}

// AskAll asks the endpoints, and then the members that they name. The reports are in the order of
// node ids; those without an answer come last.
func AskAll(ctx context.Context, endpoints []string) []NodeReport {
	reports := Ask(ctx, endpoints)
	var more []string
	for _, rep := range reports {
		for _, m := range rep.Status.GetMembers() {
			if !slices.Contains(endpoints, m.ClientAddress) && !slices.Contains(more, m.ClientAddress) {
				more = append(more, m.ClientAddress)
			}
		}
	}
	reports = append(reports, Ask(ctx, more)...)
	slices.SortStableFunc(reports, func(a, b NodeReport) int {
		// Without an answer the node is 0, and 0-1 is the largest number.
		return cmp.Compare(a.Status.GetNode()-1, b.Status.GetNode()-1)
	})
	return dropTwins(reports)
}

// dropTwins keeps one report of each node, which may have several addresses.
func dropTwins(reports []NodeReport) []NodeReport {
	return slices.CompactFunc(reports, func(a, b NodeReport) bool {
		return a.Status != nil && b.Status != nil && a.Status.Node == b.Status.Node && a.Status.Cluster == b.Status.Cluster
	})
}

// Ask asks nodes concurrently, each for askTime at most. The reports are in the order of the
// addresses.
func Ask(ctx context.Context, addresses []string) []NodeReport {
	reports := make([]NodeReport, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			s, err := AskNode(ctx, address)
			reports[i] = NodeReport{Endpoint: address, Status: s, Err: err}
		})
	}
	wg.Wait()
	return reports
}

// AskNode asks one node for its status, for askTime at most.
func AskNode(ctx context.Context, address string) (*kvpb.NodeStatus, error) {
	return ask(ctx, address, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.NodeStatus, error) {
		return c.Status(ctx, &kvpb.StatusRequest{})
	})
}

// AskPlacement asks one node for the placement, for askTime at most. A node that does not know it
// says so in the answer.
func AskPlacement(ctx context.Context, address string) (*kvpb.PlacementResponse, error) {
	return ask(ctx, address, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.PlacementResponse, error) {
		return c.Placement(ctx, &kvpb.PlacementRequest{})
	})
}

// ErrOlder means that a node's version does not know the question.
var ErrOlder = errors.New("its version does not know the question")

// Older tells whether a call failed because the node's version does not know it. A closed node has
// a rule for each call that it knows.
func Older(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.Unimplemented || s.Code() == codes.PermissionDenied && strings.HasPrefix(s.Message(), "there is no rule for ")
}

// AskRecent asks one node for what it measured in the last hour, for askTime at most.
func AskRecent(ctx context.Context, address string) (*kvpb.RecentResponse, error) {
	older := false
	answer, err := ask(ctx, address, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.RecentResponse, error) {
		r, err := c.Recent(ctx, &kvpb.RecentRequest{})
		older = Older(err)
		return r, err
	})
	if older {
		return nil, ErrOlder
	}
	return answer, err
}

func ask[A any](ctx context.Context, address string, question func(context.Context, kvpb.ClusterClient) (*A, error)) (*A, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	conn, err := Connect(ctx, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	answer, err := question(ctx, kvpb.NewClusterClient(conn))
	if dial.Refused(err) {
		return nil, accessError(Briefly(err))
	}
	if err != nil {
		return nil, errors.New(Briefly(err))
	}
	return answer, nil
}

// Briefly is the cause of a failed call, without what gRPC and the network say around it.
func Briefly(err error) string {
	s := status.Convert(err)
	message := s.Message()
	if s.Code() == codes.DeadlineExceeded || s.Code() == codes.Canceled {
		return "no response"
	}
	for _, around := range []string{"connect: ", "error while dialing: ", "desc = "} {
		if _, cause, found := strings.Cut(message, around); found {
			return strings.Trim(cause, `"`)
		}
	}
	return message
}
