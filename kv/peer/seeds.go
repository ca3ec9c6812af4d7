package peer

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// seedInterval is the pause between two rounds of probing the seeds.
	seedInterval = time.Second
	// isolatedWarningAfter is how long a node can reach none of its peers before it logs a warning.
	isolatedWarningAfter = 10 * time.Second
)

// seedProber asks the seeds for their node IDs while a peer is disconnected. If all nodes have new
// addresses, only the operator knows them, and the seeds are how the nodes find each other.
type seedProber struct {
	cfg       *Config
	directory *directory
	verifier  *verifier
	// opening keeps a connection for the next round until it has opened.
	opening dial.Pool
}

// run probes the seeds until ctx ends. If no peer is reachable, it logs what to do.
func (p *seedProber) run(ctx context.Context) {
	p.opening.New = func(address string) (*grpc.ClientConn, error) {
		return dial.Node(address, p.cfg.Secure.Open(p.cfg.Dial, 0, dial.DeadAfter))
	}
	defer p.opening.Close()
	foreign := make(map[string]bool) // seeds of other clusters that have been logged
	lastConnected, warned := time.Now(), false
	for first := true; first || sleep.For(ctx, seedInterval); first = false {
		connected, missing := p.countMembers()
		if connected > 0 || missing == 0 {
			lastConnected, warned = time.Now(), false
		}
		if !warned && time.Since(lastConnected) >= p.cfg.isolatedWarningAfter {
			warned = true
			p.cfg.Logger.Warn("no peer is reachable: if their addresses have changed, give the new ones with --join or --peers",
				"peers", p.directory.addresses())
		}
		if missing == 0 && connected > 0 {
			for _, address := range p.cfg.Seeds {
				p.opening.Drop(address)
			}
			continue
		}
		for _, address := range p.cfg.Seeds {
			h := p.identify(ctx, address)
			switch {
			case h == nil || h.From == uint64(p.cfg.Self) || h.From == 0:
			case h.Cluster != p.cfg.Cluster:
				if !foreign[address] {
					foreign[address] = true
					p.cfg.Logger.Warn("the node at this address belongs to another cluster: correct --join or --cluster",
						"address", address, "from", h.From)
				}
			default:
				p.directory.addSeedAddress(env.NodeID(h.From), address)
			}
		}
	}
}

// countMembers returns the numbers of connected and disconnected members.
func (p *seedProber) countMembers() (connected, missing int) {
	for _, r := range p.directory.members() {
		if r.links[env.ChannelControl].stats().Connected {
			connected++
		} else {
			missing++
		}
	}
	return connected, missing
}

// identify returns the Hello of the node at an address, or nil. It sends a Hello to node 0, which
// every node rejects with a response that identifies it.
func (p *seedProber) identify(ctx context.Context, address string) *kvpb.Hello {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	conn, err := p.opening.Get(address)
	if err != nil {
		return nil
	}
	stream, err := kvpb.NewPeerClient(conn).Connect(ctx)
	if err != nil {
		return nil
	}
	defer p.opening.Drop(address)
	h, _ := exchangeHellos(stream, p.verifier.hello(0, env.ChannelControl)) // nil after an error
	return h
}
