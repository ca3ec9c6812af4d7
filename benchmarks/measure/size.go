package measure

import (
	"context"
	"errors"
	"runtime"
)

// Puts need many turns, so that all levels of the files are compacted within them.
const sizePutTurns, sizeGetTurns = 20, 6

// sized is a cluster that has a number of keys.
type sized struct {
	*cluster
	clients []Client
	keys    int
}

// size compares a cluster with many keys to one with few. They take turns, since the speed of a
// machine changes within the minutes that this takes.
func size(ctx context.Context, many *cluster, o Options, report func(Result)) error {
	few, err := many.startAnother(ctx, "few", (*cluster).settle)
	if err != nil {
		return err
	}
	defer few.stop()
	var both [2]sized
	for i, c := range []*cluster{few, many} {
		clients, disconnect, err := c.connect(ctx)
		if err != nil {
			return err
		}
		defer disconnect()
		if err := c.fill(ctx, clients, 0, o.Keys[i], longRest); err != nil {
			return err
		}
		both[i] = sized{c, clients, o.Keys[i]}
	}
	puts, err := rateOfSecond(ctx, both, put, sizePutTurns, o)
	if err != nil {
		return err
	}
	for _, s := range both {
		if err := warm(ctx, s.clients, s.keys); err != nil {
			return err
		}
	}
	gets, err := rateOfSecond(ctx, both, get, sizeGetTurns, o)
	if err != nil {
		return err
	}
	report(Result{Measured: Size, Keys: o.Keys[1], Clients: o.Clients[0], Note: many.store.GetNote, Values: map[string]float64{
		putRate: puts, getRate: gets, memoryMB: residentMB(many.running), diskMB: storedMB(many.nodes),
	}})
	return nil
}

// rateOfSecond returns the operations per second of the second cluster, relative to the first. Work
// that outlasts a turn, such as compactions, is added to its time.
func rateOfSecond(ctx context.Context, both [2]sized, operation string, turns int, o Options) (float64, error) {
	var ops, seconds [2]float64
	for range turns {
		for i, s := range both {
			measured, err := s.measure(ctx, s.clients, workload{operation, o.Clients[0], s.keys, o.ValueSize, 0, o.Duration / 20}, o.Duration)
			before := readUsage(s.running, s.dir)
			if err := errors.Join(err, s.rest(ctx, longRest)); err != nil {
				return 0, err
			}
			left := readUsage(s.running, s.dir).serverCPU - before.serverCPU
			ops[i] += measured[opsPerSecond] * o.Duration.Seconds()
			seconds[i] += o.Duration.Seconds() + left/float64(min(runtime.NumCPU(), servers))
		}
	}
	return ops[1] / seconds[1] / (ops[0] / seconds[0]), nil
}
