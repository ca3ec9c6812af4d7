package backup

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// retryPause is the time between two attempts to get a response from the nodes.
const retryPause = 200 * time.Millisecond

// targetStatus describes the cluster that a restore writes to.
type targetStatus struct {
	name      string
	addresses []string
	sharded   bool
	// level is the cluster's feature level, and supported the highest level of its oldest node.
	level, supported uint32
	// origin is the backup that the cluster was restored from. It is 0 if there is none, or if the
	// nodes are too old to report it. restoring is set until that restore has finished.
	origin    backup.ID
	restoring bool
	// reports are what the nodes have sent.
	reports []nodestatus.Report
}

// survey asks the nodes for their status. It waits for a cluster that is still bootstrapping.
func (o *connection) survey(ctx context.Context) (*targetStatus, error) {
	for deadline := time.Now().Add(o.Timeout); ; {
		reports := nodestatus.QueryAll(ctx, o.Endpoints)
		t, ready := statusOf(reports)
		late := time.Now().After(deadline)
		if t != nil && (ready || late) {
			t.reports = reports
			return t, nil
		}
		if t == nil {
			if err := nodestatus.NoResponseError(reports); late || exit.Code(err) == exit.Denied {
				return nil, err
			}
		}
		if !sleep.For(ctx, retryPause) {
			return nil, exit.ErrInterrupted
		}
	}
}

// statusOf combines the reports. It returns nil if no node responded. ready is false until a new
// cluster has reached its feature level.
func statusOf(reports []nodestatus.Report) (t *targetStatus, ready bool) {
	hasTable, fromLeader := false, false
	for _, r := range reports {
		s := r.Status
		if s == nil {
			continue
		}
		if t == nil {
			t = &targetStatus{name: s.ClusterName, sharded: s.Sharded, supported: s.MaxLevel}
		}
		t.addresses = append(t.addresses, r.Endpoint)
		t.level, t.supported = max(t.level, s.Level), min(t.supported, s.MaxLevel)
		for _, g := range s.Groups {
			// A follower may be behind, so its report only counts if no leader has one.
			leads := g.Role == "leader"
			if g.RestoreId == 0 || fromLeader && !leads {
				continue
			}
			if leads && !fromLeader {
				fromLeader, t.restoring = true, false
			}
			if leads || t.origin == 0 {
				t.origin = backup.ID(g.RestoreId)
			}
			t.restoring = t.restoring || g.Restoring
		}
		hasTable = hasTable || s.TableVersion != 0
	}
	return t, t != nil && (hasTable || !t.sharded && (t.level > feature.LevelFirst || t.supported <= feature.LevelFirst))
}

// rejection returns an error about the target cluster that repeating the command will not fix.
func rejection(why, next string) error {
	return exit.With(exit.Denied, errors.New(why+" (nothing was written)"), next)
}

// unfinished returns the error for a cluster whose earlier restore must be resumed first.
func (t *targetStatus) unfinished(d *backup.Directory) error {
	next := "repeat that restore with the backup that has the id " + t.origin.String() + ", or restore into a new cluster"
	if f := d.Find(t.origin); f != nil {
		next = "continue it with `holdfast backup restore " + f.Path + "`"
	}
	return rejection("an earlier restore of the cluster has not finished", next)
}
