package connections

import (
	"bufio"
	"context"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleRestart requires that a node which is stopped gracefully replies to every Redis command
// that takes effect, as docs/reference/redis.md says.
const OracleRestart = "restart"

const restartKey = "restart/counter"

// NewRestart restarts a node of a healed cluster while a Redis client pipelines increments to it.
func NewRestart(r *inprocess.Run) *inprocess.Activity {
	s := r.Stream("restart")
	if s.IntN(3) > 0 || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	return &inprocess.Activity{Finale: func(ctx context.Context) error {
		n := plan.Pick(s, r.Cluster.Nodes[:r.Plan.Nodes]...)
		conn, err := r.Operator.Dial(ctx, n.RedisAddress())
		if err != nil {
			return nil // the node stays dead
		}
		var wg sync.WaitGroup
		var applied, unknown int
		wg.Go(func() { applied, unknown = countIncrements(conn) })
		write := r.Plan.Disk.FsyncBase + r.Plan.Disk.FsyncJitter + time.Millisecond
		wg.Go(func() { sendIncrements(ctx, conn, write) })
		sleep.For(ctx, plan.Between(s, write, 8*write))
		n.Stop()
		wg.Wait()
		_ = n.Start() // Start reports an error that no fault explains
		pairs, err := r.Operator.ScanAll(ctx, restartKey)
		if err != nil {
			return err
		}
		got, _ := strconv.Atoi(string(pairs[restartKey].Value)) // a missing key counts as 0
		if got < applied || got > applied+unknown {
			n.Violate(OracleRestart, "replies", "confirmed %d increments before it stopped, and replied UNKNOWN to %d, but the counter is %d", applied, unknown, got)
		}
		r.Count("increments confirmed by a node that was stopped", int64(applied))
		return nil
	}}
}

// sendIncrements sends increments without waiting for replies, until the connection has ended. Its
// pauses grow, since a node may take seconds to transfer its leaderships.
func sendIncrements(ctx context.Context, conn net.Conn, write time.Duration) {
	command := keydialog.AppendCommand(nil, "INCR", restartKey)
	for pause := write / 8; sleep.For(ctx, pause); pause += pause / 32 {
		if _, err := conn.Write(command); err != nil {
			return
		}
	}
}

// countIncrements reads replies until the connection ends, and then closes it.
func countIncrements(conn net.Conn) (applied, unknown int) {
	defer conn.Close()
	for in := bufio.NewReader(conn); ; {
		reply, err := resp.ReadReply(in)
		if err != nil {
			return applied, unknown
		}
		if _, isNumber := reply.(int64); isNumber {
			applied++
		} else if text, _ := reply.(resp.Error); strings.HasPrefix(string(text), "UNKNOWN ") {
			unknown++
		}
	}
}
