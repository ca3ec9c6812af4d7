package live

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// holdfastClient is the client library as a target.Client.
type holdfastClient struct {
	*client.Client
	timeouts target.Patience
}

var (
	_ target.Client  = holdfastClient{}
	_ target.Several = holdfastClient{}
)

func rotated(endpoints []string, by int) []string {
	first := by % len(endpoints)
	return slices.Concat(endpoints[first:], endpoints[:first])
}

// connect returns a client of the library. Each number begins with another endpoint.
func connect(ctx context.Context, endpoints []string, number int, cfg client.Config) (*client.Client, error) {
	cfg.Endpoints = rotated(endpoints, number)
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("live: connecting client %d: %w", number, err)
	}
	return c, nil
}

// Clients implements attack.Native. Like the Go client, gRPC calls pass through the node's proxy.
func (h *Holdfast) Clients(timeouts target.Patience) clients.Config {
	addresses := h.Addresses()
	members := addresses[:len(h.initialMembers)]
	return clients.Config{
		Logs: h.committedLogs,
		Connect: func(number int) client.Config {
			return client.Config{
				Endpoints: rotated(members, number-1), Seed: uint64(number), RequestTimeout: timeouts.Operation, AttemptTimeout: timeouts.Attempt,
			}
		},
		DialGRPC: func(_, node int) (*grpc.ClientConn, error) { return dial.Node(addresses[node-1], nil) },
		DialRedis: func(ctx context.Context, _, node int) (net.Conn, error) {
			return dial.TCP(ctx, h.node(uint64(node)).redis)
		},
	}
}

// RestoredDir is the subdirectory with the data and the logs of the cluster that Another returns.
const RestoredDir = "restored"

// Another implements attack.Native.
func (h *Holdfast) Another(p *plan.Plan, scale float64) (target.Store, error) {
	dir := filepath.Join(h.cfg.Dir, RestoredDir)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	return NewHoldfast(h.cfg.Binary, dir, p, scale)
}

// Do implements target.Client.
func (c holdfastClient) Do(ctx context.Context, in history.Input, how target.How) (history.Result, history.Outcome, error) {
	answer, err := c.Client.Do(ctx, clients.RegisterOp(&in, how.Follower, how.NoSession))
	if err != nil {
		return history.Result{}, outcomeOf(err), err
	}
	return clients.RegisterResult(&in, &answer), history.OK, nil
}

// DoSeveral implements target.Several by MultiGet or MultiPut.
func (c holdfastClient) DoSeveral(ctx context.Context, ins []history.Input, how target.How) []target.Answer {
	all, err := c.Client.Do(ctx, clients.MultiKeyOp(ins, how.Follower, how.NoSession))
	out := make([]target.Answer, len(ins))
	for i := range ins {
		if all.Items == nil { // it ended before it was divided
			out[i] = target.Answer{Outcome: outcomeOf(err), Why: err}
			continue
		}
		item := &all.Items[i]
		if item.Outcome != client.OK {
			out[i] = target.Answer{Outcome: outcomeOf(item.Err), Why: item.Err}
			continue
		}
		one := client.Result{ItemResult: *item, Partition: item.Partition, Index: item.Index, Node: item.Node}
		out[i] = target.Answer{Result: clients.RegisterResult(&ins[i], &one), Outcome: history.OK}
	}
	return out
}

// Scan implements target.Several, page by page.
func (c holdfastClient) Scan(ctx context.Context, page int, how target.How) (map[string]history.Result, history.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeouts.Operation)
	defer cancel()
	found := map[string]history.Result{}
	op := client.Op{Kind: client.KindScan, Limit: page, Follower: how.Follower}
	for {
		p, err := c.Client.Do(ctx, op)
		if err != nil {
			return nil, outcomeOf(err), err
		}
		for _, pair := range p.Pairs {
			found[string(pair.Key)] = history.Result{
				Found: true, Value: string(pair.Value), Version: pair.Version, Node: p.Node, Partition: p.Partition, Index: p.Index,
			}
		}
		op.Cursor = p.Cursor
		if op.Cursor == nil {
			return found, history.OK, nil
		}
	}
}

func outcomeOf(err error) history.Outcome {
	var e *client.Error
	switch {
	case !errors.As(err, &e):
		panic(fmt.Sprintf("live: the client returned an error without an outcome: %v", err))
	case e.Outcome == client.Failed:
		return history.Failed
	}
	return history.Unknown
}
