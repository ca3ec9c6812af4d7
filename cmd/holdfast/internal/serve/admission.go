package serve

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// askSelf is how often a node is asked whether it has joined.
const askSelf = time.Second

// statusOf is a node that is asked for its status.
type statusOf interface {
	Status(context.Context) (*kvpb.NodeStatus, error)
}

// watchStatus follows a node until ctx ends. It logs whether a sharded cluster accepts it, and
// tells the service manager what it does.
func watchStatus(ctx context.Context, s statusOf, m *manager, log *slog.Logger) {
	var a admission
	for {
		if st, err := s.Status(ctx); err == nil {
			if st.Sharded {
				a.note(st, log)
			}
			m.tell(doing(st))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(askSelf):
		}
	}
}

// admission is what has been logged.
type admission struct {
	asked   int
	in      bool
	refused string
}

// patientFor is how often a node is asked before it logs that it is waiting.
const patientFor = 5

func (a *admission) note(st *kvpb.NodeStatus, log *slog.Logger) {
	a.asked++
	switch refused := nodestatus.RejectionText(st.Refused); {
	case refused != a.refused:
		if a.refused = refused; refused != "" {
			log.Warn("rejected by the cluster", "reason", refused)
			return
		}
		log.Info("accepted by the cluster")
	case a.in || refused != "":
	case st.TableVersion > 0:
		a.in = true
		log.Info("joined the cluster; received partition table", "table", st.TableVersion)
	case a.asked == patientFor:
		log.Warn("waiting for other nodes: a majority of the initial nodes, or one of --join, must be up")
	}
}
