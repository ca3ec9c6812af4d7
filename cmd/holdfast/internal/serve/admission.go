package serve

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// statusInterval is how often the node's own status is polled.
const statusInterval = time.Second

// statusOf is the part of a node that reports its status.
type statusOf interface {
	Status(context.Context) (*kvpb.NodeStatus, error)
}

// watchStatus polls a node until ctx ends. It logs whether a sharded cluster accepts the node, and
// reports the node's state to the service manager.
func watchStatus(ctx context.Context, s statusOf, m *manager, log *slog.Logger) {
	var a admission
	for {
		if st, err := s.Status(ctx); err == nil {
			if st.Sharded {
				a.note(st, log)
			}
			m.notify(doing(st))
		}
		if !sleep.For(ctx, statusInterval) {
			return
		}
	}
}

// admission tracks what has been logged about the node's admission to the cluster.
type admission struct {
	asked   int
	in      bool
	refused string
}

// quietPolls is the number of polls after which the node logs that it is still waiting.
const quietPolls = 5

func (a *admission) note(st *kvpb.NodeStatus, log *slog.Logger) {
	a.asked++
	switch refused := nodestatus.RejectionText(st.Refused); {
	case refused != a.refused:
		a.refused = refused
		if refused != "" {
			log.Warn("rejected by the cluster", "reason", refused)
			return
		}
		log.Info("accepted by the cluster")
	case a.in || refused != "":
	case st.TableVersion > 0:
		a.in = true
		log.Info("joined the cluster; received partition table", "table", st.TableVersion)
	case a.asked == quietPolls:
		log.Warn("waiting for other nodes: a majority of the initial nodes, or one of --join, must be up")
	}
}
