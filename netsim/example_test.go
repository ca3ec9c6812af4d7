package netsim_test

import (
	"fmt"
	"log"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

// greeter sends a message to its peer every hour, and prints the messages that it receives.
type greeter struct {
	host  env.Host
	peer  env.NodeID
	world *netsim.World
}

func (g *greeter) Tick() {
	g.host.Send(g.peer, env.ChannelControl, []byte("hello"))
	g.host.Arm(g.host.Now().Add(time.Hour))
}

func (g *greeter) Receive(from env.NodeID, payload []byte) {
	fmt.Printf("%v: %s from node %d\n", time.Duration(g.world.Now()), payload, from)
}

func (g *greeter) Turn() {}

// Two processes greet each other, until their link is cut in one direction. The hours are virtual
// and take no time, and the seed determines the delay of each message.
func Example() {
	const seed = 1
	link := netsim.LinkConfig{Delay: netsim.Dist{Base: time.Millisecond, Jitter: 5 * time.Millisecond}}
	world := netsim.New(seed, netsim.Config{Link: link})
	for id := env.NodeID(1); id <= 2; id++ {
		process := world.AddProcess(id, func(host env.Host, _ *netsim.Disk) (env.Program, error) {
			host.Arm(host.Now())
			return &greeter{host: host, peer: 3 - id, world: world}, nil
		})
		if err := process.Start(); err != nil {
			log.Fatal(err)
		}
	}
	world.After(30*time.Minute, func() { world.Cut(1, 2) })
	world.RunFor(90 * time.Minute)
	fmt.Println("messages lost on the cut link:", world.Stats().DroppedCut)
	// Output:
	// 2.683005ms: hello from node 1
	// 3.516747ms: hello from node 2
	// 1h0m0.002643173s: hello from node 2
	// messages lost on the cut link: 1
}
