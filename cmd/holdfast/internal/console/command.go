package console

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// DefaultListen is the address of the page, unless it is in use.
const DefaultListen = "127.0.0.1:7080"

// Command returns `console`. endpoints is the default of --endpoints.
func Command(streams *style.Streams, endpoints []string) *cobra.Command {
	var o connect.Options
	var listen string
	c := &cobra.Command{
		Use:   "console",
		Short: "Show a cluster in a browser, problems first",
		Long: "Serve a page that shows the problems, totals, nodes, partitions and replica moves of a sharded cluster, with charts\n" +
			"of the last hour. The page refreshes itself, changes nothing, and shows no keys or values. It is reachable only from\n" +
			"this machine. The command runs until it is interrupted." + nodestatus.WhichCommand,
		Example: "  holdfast console\n  holdfast console --endpoints 10.0.0.1:7001,10.0.0.2:7001 --listen 127.0.0.1:8080",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := loopback.CheckAddress(listen); err != nil {
				return err
			}
			listener, err := loopback.Listen(listen, DefaultListen)
			if err != nil {
				return err
			}
			streams.Data("http://%s/", listener.Addr())
			streams.Talk("open this address in a browser; Ctrl-C stops")
			return Serve(c.Context(), listener, o, func(*cluster.Overview) {})
		},
	}
	o.AddFlags(c, endpoints, 5*time.Second, "timeout of one refresh of the page")
	c.Flags().StringVar(&listen, "listen", DefaultListen, "loopback address to listen on (port 0 = any free port)")
	config.Argument(c.Flags(), "listen") // HOLDFAST_LISTEN is the address of a node
	return c
}

// Serve serves the page until ctx ends. ctx carries the client certificate (connect.WithTLS). adapt
// may change each state before it is shown.
func Serve(ctx context.Context, listener net.Listener, o connect.Options, adapt func(*cluster.Overview)) error {
	a := newAsker(ctx, o)
	state := func(ctx context.Context) (*cluster.Overview, error) {
		v, err := a.state(ctx)
		if err == nil {
			adapt(v)
		}
		return v, err
	}
	busy := make(chan struct{}, 1)
	var recording sync.WaitGroup
	defer recording.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	recording.Go(func() { record(ctx, busy, a.recent) })
	return loopback.Serve(ctx, listener, newHandler(busy, state, a.recent))
}

// recordInterval is how often the console fetches the samples of the nodes, which take one every
// 10 s.
const recordInterval = 10 * time.Second

// record fetches the samples of the nodes until ctx ends, so that the history of a node survives
// even if the node dies while no page is open (CONSOLE-6).
func record(ctx context.Context, busy chan struct{}, recent Ask[cluster.Recent]) {
	for {
		select {
		case busy <- struct{}{}:
			_, _ = recent(ctx) // a page reports the errors of its own queries
			<-busy
		case <-ctx.Done():
			return
		}
		if !sleep.For(ctx, recordInterval) {
			return
		}
	}
}

// Ask queries the cluster for a part of the page. Its context ends with the HTTP request.
type Ask[A any] func(context.Context) (*A, error)

// asker queries the endpoints, and also the nodes that it has learned of, in case the endpoints
// fail.
type asker struct {
	// ctx carries the client certificate.
	ctx       context.Context
	options   connect.Options
	endpoints []string
	history   cluster.History
}

func newAsker(ctx context.Context, o connect.Options) *asker {
	return &asker{ctx: ctx, options: o, endpoints: o.Endpoints}
}

// state is the state of the cluster.
func (a *asker) state(reader context.Context) (*cluster.Overview, error) {
	v, err := ask(reader, a, (*cluster.Mover).Overview)
	if err != nil {
		return nil, err
	}
	a.endpoints = slices.Clone(a.options.Endpoints)
	for i := range v.Nodes {
		if address := v.Nodes[i].Address; address != "" && !slices.Contains(a.endpoints, address) {
			a.endpoints = append(a.endpoints, address)
		}
	}
	return v, nil
}

// recent is what the nodes measured in the last hour.
func (a *asker) recent(reader context.Context) (*cluster.Recent, error) {
	return ask(reader, a, func(m *cluster.Mover, ctx context.Context) (*cluster.Recent, error) {
		defer func() { a.endpoints = m.Endpoints }() // with the nodes that the query has found
		return m.Recent(ctx, &a.history)
	})
}

func ask[A any](reader context.Context, a *asker, question func(*cluster.Mover, context.Context) (*A, error)) (*A, error) {
	ctx, cancel := context.WithTimeout(a.ctx, a.options.Timeout)
	defer cancel()
	defer context.AfterFunc(reader, cancel)()
	return question(&cluster.Mover{Endpoints: slices.Clone(a.endpoints)}, ctx)
}
