package serve

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// manager is systemd, if it started the program and waits to hear from it (Type=notify). What
// cannot be sent is lost: the node does not depend on it.
type manager struct {
	listens bool
	status  string
}

func newManager(streams *style.Streams) *manager {
	return &manager{listens: streams.Env("NOTIFY_SOCKET") != ""}
}

// tell sends fields of sd_notify(3), such as READY=1, and what the node does or waits for.
func (m *manager) tell(status string, fields ...string) {
	if !m.listens || status == m.status && len(fields) == 0 {
		return
	}
	m.status = status
	fields = append(fields, "STATUS="+strings.ReplaceAll(status, "\n", " "))
	_, _ = daemon.SdNotify(false, strings.Join(fields, "\n"))
}

// doing says in one line what a node that serves does or waits for.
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
	case leaderless > 0:
		return fmt.Sprintf("waiting for a leader of %d of its %s", leaderless, style.Plural(replicas, "replica", "replicas"))
	}
	return fmt.Sprintf("serving: %s, leader of %d", style.Plural(replicas, "replica", "replicas"), led)
}
