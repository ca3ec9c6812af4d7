package nodestatus

import (
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Report is the status of a node, or the error that prevented getting it.
type Report struct {
	Endpoint string
	// Status is nil if the node did not respond, and Err is then the reason.
	Status *kvpb.NodeStatus
	Err    error
	// Lagging lists the node's replicas that lag, according to their leaders.
	Lagging []Lagging
}

// Node is a node's status as commands print it.
type Node struct {
	Endpoint string `json:"endpoint"`
	Alive    bool   `json:"alive"`
	Error    string `json:"error,omitempty"`
	Node     uint64 `json:"node,omitempty"`
	Cluster  string `json:"cluster,omitempty"`
	Version  string `json:"version,omitempty"`
	UptimeMS uint64 `json:"uptime_ms,omitempty"`
	Failure  string `json:"failure,omitempty"`
	// Health is "damaged" or "rejoining" if the node's data cannot be used; HealthReason says why.
	Health       string `json:"health,omitempty"`
	HealthReason string `json:"health_reason,omitempty"`
	// Problems says why the node is stalled, slow or overloaded.
	Problems []Problem `json:"problems,omitempty"`
	// TableVersion is the version of the node's partition table, 0 if it has none yet; Refused says
	// why the cluster rejects the node.
	Sharded      bool   `json:"sharded,omitempty"`
	TableVersion uint64 `json:"table_version,omitempty"`
	// Level is the feature level of the cluster, MaxLevel the highest that the node supports.
	Level    uint32 `json:"level,omitempty"`
	MaxLevel uint32 `json:"max_level,omitempty"`
	Refused  string `json:"refused,omitempty"`
	// Unreachable counts the groups whose leaders do not hear from the node, Behind those in which
	// it lacks entries.
	Unreachable int     `json:"unreachable,omitempty"`
	Behind      int     `json:"behind,omitempty"`
	Groups      []Group `json:"groups,omitempty"`
	// EtcdPorts are the addresses at which the node serves keyspaces.
	EtcdPorts []EtcdPort `json:"etcd_ports,omitempty"`
	// Verified is the last pass in which the node has verified all its data since it started.
	Verified *Pass `json:"verified,omitempty"`
}

// Pass is a complete verification of a node's data (see kvpb.ScrubStatus).
type Pass struct {
	Finished   time.Time `json:"finished"`
	DurationMS uint64    `json:"duration_ms"`
	Bytes      uint64    `json:"bytes"`
}

// EtcdPort is an address for etcd's clients (see kvpb.EtcdPort).
type EtcdPort struct {
	Keyspace string `json:"keyspace"`
	URL      string `json:"url"`
	Refusal  string `json:"refusal,omitempty"`
}

// Group is a node's replica of one Raft group.
type Group struct {
	Group uint64 `json:"group"`
	// Metadata is set for the metadata group, which stores the partition table.
	Metadata bool `json:"metadata,omitempty"`

	Role    string `json:"role"`
	Term    uint64 `json:"term"`
	Leader  uint64 `json:"leader"`
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
	Durable uint64 `json:"durable"`
	Last    uint64 `json:"last"`
}

// Summary converts the report for printing.
func (r Report) Summary() Node {
	n := Node{Endpoint: r.Endpoint}
	if r.Err != nil {
		n.Error = r.Err.Error()
	}
	s := r.Status
	if s == nil {
		return n
	}
	n.Alive, n.Node, n.Cluster, n.Version = true, s.Node, s.ClusterName, s.Version
	n.UptimeMS, n.Failure = s.UptimeMs, s.Failure
	if s.Health != kvpb.Health_SOUND {
		n.Health, n.HealthReason = strings.ToLower(s.Health.String()), s.HealthReason
	}
	n.Sharded, n.TableVersion, n.Refused = s.Sharded, s.TableVersion, RejectionText(s.Refused)
	n.Problems = Problems(s)
	if x := s.Scrub; x.GetFinished() != 0 {
		n.Verified = &Pass{Finished: time.Unix(x.Finished, 0).UTC(), DurationMS: x.DurationMs, Bytes: x.Bytes}
	}
	n.Level, n.MaxLevel = s.Level, s.MaxLevel
	for _, p := range s.EtcdPorts {
		n.EtcdPorts = append(n.EtcdPorts, EtcdPort{Keyspace: p.Keyspace, URL: p.Url, Refusal: p.Refusal})
	}
	for _, l := range r.Lagging {
		if l.Silent {
			n.Unreachable++
		} else {
			n.Behind++
		}
	}
	for _, g := range s.Groups {
		n.Groups = append(n.Groups, Group{
			Group: g.Group, Metadata: s.Sharded && g.Group == placement.MetaGroup, Role: g.Role, Term: g.Term, Leader: g.LeaderNode,
			Commit: g.Commit, Applied: g.Applied, Durable: g.Durable, Last: g.Last,
		})
	}
	return n
}

// Summaries converts reports for printing.
func Summaries(reports []Report) []Node {
	nodes := make([]Node, len(reports))
	for i, r := range reports {
		nodes[i] = r.Summary()
	}
	return nodes
}

// RejectionText returns the reason for which the placement driver rejected something, without
// the prefix that all its rejections have.
func RejectionText(refusal string) string {
	return strings.TrimPrefix(refusal, placement.ErrRejected.Error()+": ")
}
