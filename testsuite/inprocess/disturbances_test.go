package inprocess_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// disturbances are what a load trial does to a cluster. Each returns what has gone wrong.
var disturbances = map[string]func(*loadTrial) error{
	"burst":       (*loadTrial).burst,
	"overload":    (*loadTrial).overload,
	"outage":      (*loadTrial).overloadWithOutage,
	"maintenance": (*loadTrial).overloadWithMaintenance,
	"reads":       (*loadTrial).overloadWithReads,
	"slow":        (*loadTrial).slowMachines,
}

// burst offers a third of a timeout's worth of calls at once, beside 60 % of the capacity. All must
// succeed, although no caller retries.
func (l *loadTrial) burst() error {
	terms := l.terms()
	calls := int(l.timeout / 3 / l.perCall)
	if l.reading {
		calls = max(calls, minCalls) // trials of reads have shorter timeouts
	}
	burst := l.offer(calls, 0)
	beside := l.offerFor(10*time.Second, 60)
	return errors.Join(burst.require("in the burst", 100), beside.require("beside the burst", 100), l.requireIsolation(terms))
}

// overload offers three times the capacity, of which the cluster must keep using 80 % well. That
// must also hold beside a few patient callers, such as the node itself.
func (l *loadTrial) overload() error {
	terms := l.terms()
	l.offerFor(2*l.timeout, 300) // until the queues are full
	overloaded := l.offerFor(6*time.Second, 300)
	l.offerFor(l.timeout, 300)
	reported := l.requireReport()

	l.mixedTimeouts.Store(true)
	mixed := l.offerFor(6*time.Second, 300)
	l.mixedTimeouts.Store(false)
	l.offerFor(l.timeout, 300)
	return errors.Join(
		l.requireRecovery(),
		overloaded.require("at three times the capacity", 80/3),
		mixed.require("in an overload with mixed timeouts", 80/3),
		l.requireIsolation(terms),
		reported,
	)
}

// requireReport requires that a node says that it is overloaded. The Go client may shed the excess
// by itself, and then no node sees it.
func (l *loadTrial) requireReport() error {
	if l.front.shedsItself {
		return nil
	}
	for _, st := range l.run.Cluster.Statuses() {
		if slices.ContainsFunc(st.Problems, func(p *kvpb.NodeProblem) bool { return p.State == health.Overloaded }) {
			return nil
		}
	}
	return errors.New("no node reports the overload")
}

// overloadWithReads is a burst and an overload in one trial, since reads leave nothing behind.
func (l *loadTrial) overloadWithReads() error {
	return errors.Join(l.burst(), l.overload())
}

// recoverFromReads is overloadWithReads without any requirement while the overload lasts.
func (l *loadTrial) recoverFromReads() error {
	l.offerFor(15*time.Second, 300)
	return l.requireRecovery()
}

// flood offers two timeouts' worth of calls at once. Half of them could meet their deadlines, and
// half of those must.
func (l *loadTrial) flood() error {
	return l.offer(int(2*l.timeout/l.perCall), 0).require("in the flood", 25)
}

// slowMachines makes each sync or each round trip take up to a quarter of the timeout. A write
// waits for two of them. The cluster must keep serving, and it must be possible to take a backup.
func (l *loadTrial) slowMachines() error {
	delay := min(l.timeout/4, 500*time.Millisecond)
	if l.slowPart == "links" {
		l.limitLinks(delay)
	} else {
		for _, n := range l.run.Cluster.Nodes {
			defer n.HoldUp(env.LaneWAL, delay)()
		}
	}
	// A small reserve bounds the writes in flight. Half of the rate that it allows is offered.
	inFlight := l.reserve / node.UnmeasuredShare / int64(l.valueBytes)
	percent := min(30, int(100*inFlight*int64(l.perCall)/int64(4*delay)))
	l.offerFor(15*time.Second, percent) // until the windows have adapted
	served := l.offerFor(8*time.Second, percent).require("on slow "+l.slowPart, 90)

	// A sudden change of latency may cause elections, and so cost a lease. A backup must not.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	holder, err := loadedGoClient(ctx, l.run.Operator, nil)
	if err != nil {
		return err
	}
	return errors.Join(served, l.maintain("backup", percent), holder.checkLease())
}

// hangManifests blocks the syncs of all manifests for as long as the memtables have room, and takes
// a backup meanwhile.
func (l *loadTrial) hangManifests() error {
	var hanging atomic.Int32
	repaired := make(chan struct{})
	defer close(repaired)
	for _, n := range l.run.Cluster.Nodes {
		defer n.Disk.AddHook(func(op memfs.Op, name string) error {
			if op == memfs.OpSync && strings.Contains(name, "MANIFEST") {
				hanging.Add(1)
				<-repaired
			}
			return nil
		})()
	}
	const mebibyte = 1 << 20
	l.keys = math.MaxInt64 // the engine's buffer absorbs writes that replace each other
	interval := 2 * l.perCall
	for written := 0; hanging.Load() < 2; written += l.valueBytes {
		if written > 32*mebibyte {
			return errors.New("the engines do not flush")
		}
		l.offer(1, interval)
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	if err := l.backUp(ctx); err != nil {
		return err
	}
	return l.offer(3*mebibyte/l.valueBytes, interval).require("while the manifests hang", 100)
}

const outageLength = 1500 * time.Millisecond

// outages interrupt a cluster for about outageLength.
var outages = map[string]func(*loadTrial){
	"restart":    func(l *loadTrial) { l.restartLeader((*inprocess.Node).Stop) },
	"power loss": func(l *loadTrial) { l.restartLeader((*inprocess.Node).PowerLoss) },
	"stall": func(l *loadTrial) {
		l.run.Cluster.Each(func(n *inprocess.Node) {
			defer n.HoldUp(env.LaneWAL, 0)()
			time.Sleep(outageLength)
		})
	},
}

func (l *loadTrial) restartLeader(stop func(*inprocess.Node) bool) {
	stop(l.leader)
	time.Sleep(outageLength)
	_ = l.leader.Start() // Start reports an error that no fault explains
}

// overloadWithOutage interrupts a cluster whose queues are full.
func (l *loadTrial) overloadWithOutage() error {
	l.offerFor(l.timeout, 300)
	var outage sync.WaitGroup
	defer outage.Wait()
	outage.Go(func() { outages[l.outage](l) })
	l.offerFor(2*outageLength, 300)
	return l.requireRecovery()
}

// requireRecovery continues at 60 % of the capacity.
func (l *loadTrial) requireRecovery() error {
	// This is three times as long as the spare capacity needs for a timeout's worth of calls.
	l.offerFor(3*l.timeout*100/40, 60)
	return l.offerFor(3*time.Second, 60).require("after the overload", 90)
}

// requireIsolation requires that no leader has changed, and that the lease has not been lost.
func (l *loadTrial) requireIsolation(before []uint64) error {
	if after := l.terms(); !slices.Equal(before, after) {
		return fmt.Errorf("load alone has changed the terms from %v to %v", before, after)
	}
	return l.front.checkLease()
}

func (l *loadTrial) terms() (terms []uint64) {
	for _, st := range l.run.Cluster.Statuses() {
		for _, g := range st.Groups {
			terms = append(terms, g.Term)
		}
	}
	return terms
}
