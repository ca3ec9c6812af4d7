package cluster

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/usage"
)

// nearlyFullPercent is the share of its quota from which a keyspace is nearly full, as in the alert
// HoldfastKeyspaceNearlyFull. The history does not count, because it is compacted to make room.
const nearlyFullPercent = 80

// The states of a keyspace.
const (
	keyspaceOK         = "ok"
	keyspaceNearlyFull = "nearly full"
	keyspaceFull       = "full"
	keyspaceClosed     = "closed"
)

// Keyspace is a keyspace of etcd's API in the output of `cluster status`.
type Keyspace struct {
	Name string `json:"name"`
	// State is "ok", "nearly full", "full" or "closed".
	State        string `json:"state"`
	Partition    uint64 `json:"partition"`
	Keys         int64  `json:"keys"`
	Leases       int64  `json:"leases"`
	Bytes        int64  `json:"bytes"`
	HistoryBytes int64  `json:"history_bytes"`
	Quota        int64  `json:"quota,omitempty"`
	// ServedBy lists the responding nodes that accept its clients.
	ServedBy []uint64 `json:"served_by"`
}

// keyspaceSurvey is what the nodes report about keyspaces and their ports (CLUS-11).
type keyspaceSurvey struct {
	// all is sorted by name.
	all []Keyspace
	// missing counts the partitions that may have keyspaces, but for which no node has a list.
	missing int
	// nodes are those that respond and report their ports.
	nodes []*kvpb.NodeStatus
}

// surveyKeyspaces evaluates the reports from nodestatus.WithKeyspaces.
func surveyKeyspaces(reports []nodestatus.Report, partitions int) (s keyspaceSurvey) {
	for _, r := range reports {
		if nodestatus.ReportsKeyspaces(r.Status) && r.Status.Refused == "" {
			s.nodes = append(s.nodes, r.Status)
		}
	}
	lists := usage.NewestKeyspaces(s.nodes)
	if nodestatus.Level(reports) >= feature.LevelKeyspaces {
		s.missing = max(partitions-len(lists), 0)
	}
	for partition, list := range lists {
		for _, k := range list.All {
			s.all = append(s.all, Keyspace{
				Name: k.Name, State: keyspaceState(k), Partition: partition, Keys: k.Keys, Leases: k.Leases,
				Bytes: k.Bytes, HistoryBytes: k.HistoryBytes, Quota: k.Quota, ServedBy: s.serving(k.Name),
			})
		}
	}
	slices.SortFunc(s.all, func(a, b Keyspace) int { return cmp.Compare(a.Name, b.Name) })
	return s
}

func keyspaceState(k *kvpb.KeyspaceUsage) string {
	switch {
	case k.Loading:
		return keyspaceClosed
	case k.Full:
		return keyspaceFull
	case k.Quota > 0 && k.Bytes*100/k.Quota >= nearlyFullPercent:
		return keyspaceNearlyFull
	}
	return keyspaceOK
}

// serving returns the nodes that accept the clients of a keyspace.
func (s *keyspaceSurvey) serving(name string) []uint64 {
	nodes := []uint64{}
	for _, n := range s.nodes {
		if slices.ContainsFunc(n.EtcdPorts, func(p *kvpb.EtcdPort) bool { return p.Keyspace == name && p.Refusal == "" }) {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// problems lists what misleads or rejects the clients of keyspaces, most severe first.
func (s *keyspaceSurvey) problems() []Problem {
	out := s.conflicts()
	for _, n := range s.nodes {
		for _, p := range n.EtcdPorts {
			if p.Refusal != "" {
				out = append(out, Problem{Text: fmt.Sprintf("node %d refuses the clients of keyspace %s at %s: %s", n.Node, p.Keyspace, p.Url, p.Refusal)})
			}
		}
	}
	for _, k := range s.all {
		switch k.State {
		case keyspaceClosed:
			out = append(out, Problem{Text: fmt.Sprintf("keyspace %s is closed, because an import or a restore has not finished: "+
				"wait for `holdfast import` or `holdfast backup restore`, or repeat it if it was interrupted", k.Name)})
		case keyspaceFull:
			out = append(out, Problem{Text: fmt.Sprintf("keyspace %s is full (%s), and rejects growth: %s", k.Name, k.share(k.Bytes+k.HistoryBytes), k.quotaAdvice())})
		}
	}
	return out
}

// warnings lists what may be intended, or does no harm yet.
func (s *keyspaceSurvey) warnings() (out []string) {
	for _, k := range s.all {
		if k.State == keyspaceNearlyFull {
			out = append(out, fmt.Sprintf("keyspace %s is nearly full (%s): %s", k.Name, k.share(k.Bytes), k.quotaAdvice()))
		}
		if n := len(k.ServedBy); n > 0 && n < len(s.nodes) {
			out = append(out, fmt.Sprintf("keyspace %s is served only by %s: check --etcd-listen on the others, unless that is intended", k.Name, k.nodes()))
		}
	}
	return out
}

func (k *Keyspace) share(used int64) string { return style.Size(used) + " of " + style.Size(k.Quota) }

func (k *Keyspace) quotaAdvice() string {
	return "raise its quota with `holdfast keyspace set " + k.Name + " --quota SIZE`"
}

// nodes names the nodes that serve the keyspace.
func (k *Keyspace) nodes() string {
	return plural.Form(len(k.ServedBy), "node ", "nodes ") + strings.ReplaceAll(list(k.ServedBy), " ", ", ")
}

// conflicts has a problem for each port number at which a client with several endpoints may get
// different keyspaces, and so a lock with two holders.
func (s *keyspaceSurvey) conflicts() (out []Problem) {
	var numbers []string
	for _, n := range s.nodes {
		for _, p := range n.EtcdPorts {
			numbers = append(numbers, portNumber(p))
		}
	}
	slices.Sort(numbers)
	for _, number := range slices.Compact(numbers) {
		if !s.disagreeAt(number) {
			continue
		}
		parts := groupNodes(s.nodes, func(n *kvpb.NodeStatus) string { return strings.Join(unconfirmedAt(n, number), " and ") })
		out = append(out, Problem{Text: fmt.Sprintf("port %s serves different keyspaces (%s): correct --etcd-listen, or confirm it with `--etcd-confirm NAME=%s`",
			number, strings.Join(parts, "; "), number)})
	}
	return out
}

// disagreeAt reports whether two nodes each serve a keyspace at a port number that the other does
// not. A node may have several keyspaces there, on different IP addresses.
func (s *keyspaceSurvey) disagreeAt(number string) bool {
	exceeds := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(name string) bool { return !slices.Contains(b, name) })
	}
	var seen [][]string
	for _, n := range s.nodes {
		names := unconfirmedAt(n, number)
		if slices.ContainsFunc(seen, func(other []string) bool { return exceeds(names, other) && exceeds(other, names) }) {
			return true
		}
		seen = append(seen, names)
	}
	return false
}

// unconfirmedAt returns the keyspaces that a node serves at a port number without a confirmation.
func unconfirmedAt(n *kvpb.NodeStatus, number string) (names []string) {
	for _, p := range n.EtcdPorts {
		if p.Refusal == "" && !p.Confirmed && number != "" && portNumber(p) == number {
			names = append(names, p.Keyspace)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// portNumber returns "" if the URL has none.
func portNumber(p *kvpb.EtcdPort) string {
	u, err := url.Parse(p.Url)
	if err != nil {
		return ""
	}
	return u.Port()
}

// line describes the keyspaces for `cluster status`. It returns "" if there are none.
func (s *keyspaceSurvey) line() string {
	const most = 8
	var parts []string
	for _, k := range s.all[:min(len(s.all), most)] {
		parts = append(parts, fmt.Sprintf("%s (%s, %s)", k.Name, style.CountOf(uint64(k.Keys), "key"), style.Size(k.Bytes)))
	}
	if len(s.all) > most {
		parts = append(parts, fmt.Sprintf("%d more", len(s.all)-most))
	}
	if s.missing > 0 {
		parts = append(parts, s.gap())
	}
	return strings.Join(parts, ", ")
}

// gap says what the survey lacks, because nodes are down or too old.
func (s *keyspaceSurvey) gap() string {
	return "unknown for " + plural.Of(s.missing, "partition")
}
