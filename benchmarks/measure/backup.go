package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// backup measures a backup of an idle cluster, a backup while clients put, and a restore into a new
// cluster.
func backup(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	if c.store.Backup == nil {
		return fmt.Errorf("%s has no backups here", c.store.Name)
	}
	clients, disconnect, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()
	keys := o.Keys[0]
	if err := c.fill(ctx, clients, 0, keys, longRest); err != nil {
		return err
	}
	file := filepath.Join(c.dir, "idle.backup")
	idle, err := timeCommand(ctx, c.store.Backup(c.nodes[0].Clients, file))
	if err != nil {
		return err
	}
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	values := map[string]float64{backupSeconds: idle.Seconds(), backupRate: float64(info.Size()) / (1 << 20) / idle.Seconds()}
	if err := c.backupUnderLoad(ctx, clients, workload{put, o.Clients[0], keys, o.ValueSize, 0, warmUp}, o.Duration, values); err != nil {
		return err
	}
	c.stop()
	restored, err := c.startAnother(ctx, "restored", (*cluster).awaitReads)
	if err != nil {
		return err
	}
	defer restored.stop()
	took, err := timeCommand(ctx, c.store.Restore(restored.nodes[0].Clients, file))
	if err != nil {
		return err
	}
	values[restoreSeconds] = took.Seconds()
	report(Result{Measured: Backup, Keys: keys, Clients: o.Clients[0], Values: values})
	return nil
}

// backupUnderLoad adds to values how long a backup takes during a workload, and how much it slows
// the workload down. The workload first runs alone for d.
func (c *cluster) backupUnderLoad(ctx context.Context, clients []Client, w workload, d time.Duration, values map[string]float64) error {
	usual, err := c.measure(ctx, clients, w, d)
	if err != nil {
		return err
	}
	var took time.Duration
	var failed error
	latencies, err := w.run(ctx, clients, func() {
		took, failed = timeCommand(ctx, c.store.Backup(c.nodes[0].Clients, filepath.Join(c.dir, "busy.backup")))
	})
	if err := errors.Join(failed, err); err != nil {
		return err
	}
	values[busyBackupSeconds] = took.Seconds()
	values[putRate] = float64(len(latencies)) / took.Seconds() / usual[opsPerSecond]
	values[p99Ratio] = millis(quantile(latencies, 0.99)) / usual[p99Millis]
	return nil
}

// timeCommand runs a command, and returns how long it took.
func timeCommand(ctx context.Context, command []string) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = withoutSettings()
	begin := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return time.Since(begin), nil
}
