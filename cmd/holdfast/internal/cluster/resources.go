package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/usage"
)

const (
	// A disk is nearly full if less than minFreePercent of it is free, as in the alert
	// HoldfastDiskFull, or less than minFreeBytes, which is somewhat above the default reserve.
	minFreePercent = 5
	minFreeBytes   = 2 << 30
	// expiresSoon is the remaining validity at which a certificate is no longer just a warning, as
	// in the alert HoldfastCertificateEnds.
	expiresSoon = 30 * 24 * time.Hour
	// notableAge is the age from which the totals say how old they are.
	notableAge = 10 * time.Second
)

// Reading is a value for display, with its urgency.
type Reading struct {
	Text  string `json:"text"`
	Level Level  `json:"level"`
}

// Total is a figure about the whole cluster.
type Total struct {
	Name string `json:"name"`
	Reading
	// Note qualifies the figure.
	Note string `json:"note"`
}

// Resources is what a node reports about its program, disk and certificate.
type Resources struct {
	Version     Reading `json:"version"`
	DiskUsed    Reading `json:"disk_used"`
	DiskFree    Reading `json:"disk_free"`
	Certificate Reading `json:"certificate"`
}

// addResources adds what the nodes report about their data, disks, versions and certificates, and
// the problems that follow from it (CLUS-10).
func (o *Overview) addResources(p *Placement, reports []nodestatus.Report, now time.Time) {
	var statuses []*kvpb.NodeStatus
	for i := range o.Nodes {
		var s *kvpb.NodeStatus
		if at := slices.IndexFunc(reports, func(r nodestatus.Report) bool { return r.Status.GetNode() == o.Nodes[i].Node }); at >= 0 {
			s = reports[at].Status
			statuses = append(statuses, s)
		}
		o.Nodes[i].Resources = resourcesOf(s, now)
	}
	counts := usage.Newest(statuses)
	for i := range p.Groups {
		if c := counts[p.Groups[i].Group]; c != nil {
			keys, bytes := o.survey.contents(p.Groups[i].Group)
			o.Groups[i].Contents = fmt.Sprintf("%s, %s", style.CountOf(c.Keys+keys, "key"), style.Size(c.Bytes+bytes))
		}
	}
	o.Totals = append(keyTotals(usage.Sum(statuses, int(p.Partitions)), &o.survey, int(p.Partitions)), diskTotals(statuses, len(o.Nodes))...)

	o.Problems = append(o.Problems, slices.Concat(fullDisks(statuses), expiringCertificates(statuses, now), mixedVersions(statuses))...)
	if len(o.Problems) > 0 {
		o.Health = ""
	}
	// A certificate that is a problem needs no warning as well.
	for _, r := range reports {
		if certificateLevel(r.Status.GetSecurity(), now) == LevelBad {
			repeated := nodestatus.CertificateWarning(r.Status, now)
			o.Warnings = slices.DeleteFunc(o.Warnings, func(w string) bool { return w == repeated })
		}
	}
}

// resourcesOf describes a node, whose status is nil if it does not respond.
func resourcesOf(s *kvpb.NodeStatus, now time.Time) Resources {
	missing := Reading{unknown, LevelOK}
	r := Resources{Version: Reading{cmp.Or(s.GetVersion(), unknown), LevelOK}, DiskUsed: missing, DiskFree: missing, Certificate: missing}
	if d := s.GetDisk(); d != nil {
		r.DiskUsed.Text = style.Size(d.Used)
		if d.Size > 0 {
			r.DiskFree = Reading{fmt.Sprintf("%s (%d%%)", style.Size(d.Free), freePercent(d)), diskLevel(d)}
		}
	}
	switch security := s.GetSecurity(); {
	case s == nil:
	case !security.GetTls():
		r.Certificate.Text = "no TLS"
	default:
		r.Certificate = Reading{expiryText(time.Unix(security.CertificateExpires, 0), now), certificateLevel(security, now)}
	}
	return r
}

// keyTotals describes the keys of a cluster, including those of keyspaces. Totals that lack
// partitions say so.
func keyTotals(t usage.Totals, keyspaces *keyspaceSurvey, partitions int) []Total {
	keyspaceKeys, keyspaceBytes := keyspaces.contents(allPartitions)
	t.Keys += keyspaceKeys
	t.Bytes += keyspaceBytes
	keys := Total{"Keys", Reading{style.Count(int64(t.Keys)), LevelOK}, style.Count(int64(t.Expiring)) + " with a TTL or lease"}
	size := Total{"Data size", Reading{style.Size(t.Bytes), LevelOK}, "keys and values, one replica"}
	if len(keyspaces.all) > 0 {
		keys.Note = style.Count(int64(keyspaceKeys)) + " in keyspaces; of the rest, " + keys.Note
	}
	switch {
	case t.Missing == partitions:
		keys.Text, size.Text = unknown, unknown
		keys.Note = "no node has reported a count"
	case t.Missing > 0:
		keys.Text, size.Text = "≥ "+keys.Text, "≥ "+size.Text
		keys.Note = fmt.Sprintf("unknown for %d of %d partitions", t.Missing, partitions)
		size.Note = keys.Note
	case keyspaces.missing > 0:
		keys.Text = "≥ " + keys.Text
		size.Text = "≥ " + size.Text
		keys.Note = "keyspaces " + keyspaces.gap()
		size.Note = keys.Note
	case t.Age >= notableAge:
		keys.Note += "; counted " + roughly(uint64(t.Age.Milliseconds())) + " ago"
	}
	return []Total{keys, size}
}

// diskTotals describes the disks of a cluster. Free space is not added up, because the fullest disk
// sets the limit, and because nodes may share a disk.
func diskTotals(statuses []*kvpb.NodeStatus, nodes int) []Total {
	used := Total{"Disk used", Reading{unknown, LevelOK}, "all replicas and logs"}
	free := Total{Name: "Least free disk", Reading: Reading{unknown, LevelOK}}
	var sum uint64
	var least *kvpb.NodeStatus
	missing := nodes
	for _, s := range statuses {
		if s.Disk == nil {
			continue
		}
		sum, missing = sum+s.Disk.Used, missing-1
		// Whole MiB are compared, so that nodes on the same disk rarely take turns.
		if s.Disk.Size > 0 && (least == nil || s.Disk.Free>>20 < least.Disk.Free>>20) {
			least = s
		}
	}
	switch {
	case missing == 0:
		used.Text = style.Size(sum)
	case missing < nodes:
		used.Text, used.Note = "≥ "+style.Size(sum), fmt.Sprintf("unknown for %d of %d nodes", missing, nodes)
	}
	if least != nil {
		free.Reading = Reading{style.Size(least.Disk.Free), diskLevel(least.Disk)}
		free.Note = fmt.Sprintf("%d%% of the disk of node %d", freePercent(least.Disk), least.Node)
	}
	return []Total{used, free}
}

func freePercent(d *kvpb.DiskUsage) uint64 { return d.Free * 100 / d.Size }

func diskLevel(d *kvpb.DiskUsage) Level {
	if d.GetSize() > 0 && (freePercent(d) < minFreePercent || d.Free < minFreeBytes) {
		return LevelBad
	}
	return LevelOK
}

func fullDisks(statuses []*kvpb.NodeStatus) (problems []Problem) {
	for _, s := range statuses {
		if diskLevel(s.Disk) == LevelBad {
			problems = append(problems, Problem{
				fmt.Sprintf("the disk of node %d is nearly full: %s free", s.Node, sizes(s.Disk.Free, s.Disk.Size)),
				"free some space, enlarge the disk, or add a node with `holdfast server --join`; below its reserve the node counts as failed",
			})
		}
	}
	return problems
}

func certificateLevel(s *kvpb.Security, now time.Time) Level {
	switch left := time.Unix(s.GetCertificateExpires(), 0).Sub(now); {
	case !s.GetTls() || left >= nodestatus.RenewBefore:
		return LevelOK
	case left >= expiresSoon:
		return LevelWarning
	}
	return LevelBad
}

// expiryText returns the date on which a certificate expires, and how soon that is if it is soon.
func expiryText(expires, now time.Time) string {
	const day = 24 * time.Hour
	date := expires.UTC().Format(time.DateOnly)
	switch left := expires.Sub(now); {
	case left >= nodestatus.RenewBefore:
		return date
	case left >= day:
		return fmt.Sprintf("%s (in %s)", date, plural.Of(int(left/day), "day"))
	case left > 0:
		return date + " (within a day)"
	}
	return date + " (expired)"
}

// expiringCertificates returns one problem for all nodes, whose certificates often expire together.
func expiringCertificates(statuses []*kvpb.NodeStatus, now time.Time) []Problem {
	parts := groupNodes(statuses, func(s *kvpb.NodeStatus) string {
		if certificateLevel(s.Security, now) != LevelBad {
			return ""
		}
		return expiryText(time.Unix(s.Security.CertificateExpires, 0), now)
	})
	if len(parts) == 0 {
		return nil
	}
	return []Problem{{
		"a certificate or its CA expires soon: " + strings.Join(parts, "; "),
		"`holdfast certs show DIR` says which one expires, and `holdfast certs create --renew` renews certificates",
	}}
}

func mixedVersions(statuses []*kvpb.NodeStatus) []Problem {
	parts := groupNodes(statuses, (*kvpb.NodeStatus).GetVersion)
	if len(parts) < 2 {
		return nil
	}
	return []Problem{{
		"the nodes run different versions: " + strings.Join(parts, "; "),
		"restart the remaining nodes with the new version, one at a time, and then run `holdfast cluster upgrade`",
	}}
}

// groupNodes returns "VALUE on nodes 1, 2" for each value that is not empty, in sorted order.
func groupNodes(statuses []*kvpb.NodeStatus, value func(*kvpb.NodeStatus) string) (parts []string) {
	nodes := map[string][]string{}
	for _, s := range statuses {
		if v := value(s); v != "" {
			nodes[v] = append(nodes[v], fmt.Sprint(s.Node))
		}
	}
	for _, v := range slices.Sorted(maps.Keys(nodes)) {
		noun := plural.Form(len(nodes[v]), "node", "nodes")
		parts = append(parts, fmt.Sprintf("%s on %s %s", v, noun, strings.Join(nodes[v], ", ")))
	}
	return parts
}
