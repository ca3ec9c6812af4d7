package serve

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// manager notifies systemd, if systemd started the program with Type=notify. Notifications that
// cannot be sent are dropped, because the node does not depend on them.
type manager struct {
	listens bool
	status  string
}

func newManager(streams *style.Streams) *manager {
	return &manager{listens: streams.Env("NOTIFY_SOCKET") != ""}
}

// notify sends fields of sd_notify(3), such as READY=1, together with the node's state.
func (m *manager) notify(status string, fields ...string) {
	if !m.listens || status == m.status && len(fields) == 0 {
		return
	}
	m.status = status
	fields = append(fields, "STATUS="+strings.ReplaceAll(status, "\n", " "))
	_, _ = daemon.SdNotify(false, strings.Join(fields, "\n"))
}

// doing describes in one line what a running node is doing or waiting for.
func doing(s *kvpb.NodeStatus) string {
	replicas, led, leaderless := 0, 0, 0
	for _, g := range s.Groups {
		switch {
		case g.Replica == 0:
			continue
		case g.LeaderNode == 0:
			leaderless++
		case g.LeaderNode == s.Node:
			led++
		}
		replicas++
	}
	switch {
	case s.Failure != "":
		return "stopped serving: " + s.Failure
	case s.Refused != "":
		return "rejected by the cluster: " + nodestatus.RejectionText(s.Refused)
	case s.Health != kvpb.Health_SOUND:
		return "waiting for other nodes to replace its replicas: " + cmp.Or(s.HealthReason, "its data was lost")
	case s.Sharded && s.TableVersion == 0:
		return "waiting for other nodes: a majority of the initial nodes, or one of --join, must be up"
	case !s.Sharded && replicas == 0:
		return "waiting to be added to the cluster"
	case len(s.Problems) > 0:
		return s.Problems[0].State + ": " + s.Problems[0].Message
	case leaderless > 0:
		return fmt.Sprintf("waiting for a leader of %d of its %s", leaderless, plural.Of(replicas, "replica"))
	}
	return fmt.Sprintf("serving: %s, leader of %d", plural.Of(replicas, "replica"), led)
}
