package main

import (
	"flag"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

const (
	primaryID env.NodeID = 1
	backupID  env.NodeID = 2
	fileName             = "number"
)

// primary sends each number until the backup has acknowledged it. A run is so short that the
// numbers fit into a byte.
type primary struct {
	host  env.Host
	acked byte
}

func (p *primary) Tick() {
	p.host.Send(backupID, env.ChannelLog, []byte{p.acked + 1})
	p.host.Arm(p.host.Now().Add(5 * time.Millisecond))
}

func (p *primary) Receive(_ env.NodeID, ack []byte) {
	if ack[0] > p.acked {
		p.acked = ack[0]
		p.Tick()
	}
}

func (p *primary) Turn() {}

// backup keeps the highest number that it has received in a file.
type backup struct {
	host    env.Host
	disk    env.FS
	highest byte
	// hasty is the bug: the backup acknowledges a number before its write has completed.
	hasty bool
}

func (b *backup) Receive(_ env.NodeID, number []byte) {
	b.highest = max(b.highest, number[0])
	b.host.Submit(env.LaneWAL, write{b, b.highest})
	if b.hasty {
		b.host.Send(primaryID, env.ChannelLog, []byte{b.highest})
	}
}

func (b *backup) Tick() {}
func (b *backup) Turn() {}

// write is a job, which the host executes in the background because it blocks.
type write struct {
	backup *backup
	number byte
}

func (w write) Run()  { must(env.ReplaceFile(w.backup.disk, fileName, []byte{w.number})) }
func (w write) Done() { w.backup.host.Send(primaryID, env.ChannelLog, []byte{w.number}) }

// run executes the protocol once. It returns the last number that the backup has acknowledged, and
// the number that is on the backup's disk after a power loss.
func run(seed uint64, hasty bool) (acked, stored byte) {
	cfg := netsim.DefaultConfig()
	cfg.Link.Loss = 0.1
	world := netsim.New(seed, cfg)

	p := &primary{}
	must(world.AddProcess(primaryID, func(host env.Host, _ *netsim.Disk) (env.Program, error) {
		p.host = host
		host.Arm(host.Now())
		return p, nil
	}).Start())
	machine := world.AddProcess(backupID, func(host env.Host, disk *netsim.Disk) (env.Program, error) {
		return &backup{host: host, disk: disk, hasty: hasty}, nil
	})
	must(env.ReplaceFile(machine.Disk(), fileName, []byte{0}))
	must(machine.Start())

	outage := time.Duration(world.Stream("outage").Int64N(int64(50 * time.Millisecond)))
	world.After(outage, func() { machine.Crash(netsim.PowerLoss) })
	world.RunFor(time.Second)

	content, err := env.ReadFile(machine.Disk(), fileName)
	must(err)
	return p.acked, content[0]
}

// search tries seeds until a run loses an acknowledged number, and describes the result.
func search(hasty bool) string {
	const seeds = 1000
	total := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		acked, stored := run(seed, hasty)
		if stored < acked {
			return fmt.Sprintf("seed %d: the backup acknowledged %d, but its disk has %d", seed, acked, stored)
		}
		total += int(acked)
	}
	return fmt.Sprintf("%d seeds: %d numbers were acknowledged, and none was lost", seeds, total)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	hasty := flag.Bool("hasty", false, "acknowledge each number before it is on disk")
	flag.Parse()
	fmt.Println(search(*hasty))
}
