package serve

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/env"
)

// hostNeeds describes what a node will need.
type hostNeeds struct {
	ID env.NodeID
	// Cluster is the id of the node's cluster, and ClusterName is its name.
	Cluster     uint64
	ClusterName string
	// Dir is the data directory.
	Dir string
	// Listen are the addresses to listen on, by setting.
	Listen map[string]string
	// TLSDir has the node's certificate, and is empty if there is none. Insecure is set if that is
	// intended.
	TLSDir   string
	Insecure bool
	// EtcdTLSDirs are the directories of --etcd-tls-dir.
	EtcdTLSDirs []string
	// Others are the addresses of other nodes. The ids of Seeds are not known.
	Others map[env.NodeID]string
	Seeds  []string
	// Memory is what the node will use, and Available is what the machine or the container has. 0
	// means unknown.
	Memory, Available int64
	// MaxFiles is the limit of open files, 0 if it is not known.
	MaxFiles int
	// ElectionTimeout is how long followers wait for a leader.
	ElectionTimeout time.Duration
}

// finding is the result of one check.
type finding struct {
	Check string `json:"check"`
	// Outcome is Pass, Violated or Unknown.
	Outcome verdict.Outcome `json:"outcome"`
	Text    string          `json:"text"`
	// Next is what to do about a problem.
	Next string `json:"next,omitempty"`
}

func fine(format string, args ...any) finding {
	return finding{Outcome: verdict.Pass, Text: fmt.Sprintf(format, args...)}
}

func unknown(format string, args ...any) finding {
	return finding{Outcome: verdict.Unknown, Text: fmt.Sprintf(format, args...)}
}

func problem(next, format string, args ...any) finding {
	return finding{Outcome: verdict.Violated, Text: fmt.Sprintf(format, args...), Next: next}
}

// inspectHost checks whether this machine can run a node. It changes nothing: the file that
// measures the disk is removed, and a missing data directory is not created. Nodes that have not
// been started yet are not a problem if their machines respond.
func inspectHost(ctx context.Context, n *hostNeeds) []finding {
	var all []finding
	for _, check := range []struct {
		name string
		run  func(context.Context, *hostNeeds) []finding
	}{
		{"disk", checkDisk},
		{"memory", checkMemory},
		{"files", checkFiles},
		{"address", checkAddresses},
		{"tls", checkCertificates},
		{"network", checkOthers},
	} {
		for _, f := range check.run(ctx, n) {
			f.Check = check.name
			all = append(all, f)
		}
	}
	return all
}

// outcomeOf combines the findings. A problem takes precedence over a check that was inconclusive.
func outcomeOf(all []finding) verdict.Outcome {
	sum := verdict.Pass
	for _, f := range all {
		if f.Outcome == verdict.Violated || sum == verdict.Pass {
			sum = f.Outcome
		}
	}
	return sum
}

func checkMemory(_ context.Context, n *hostNeeds) []finding {
	switch {
	case n.Available == 0 || n.Memory == 0:
		return []finding{unknown("the available memory is unknown")}
	case n.Memory > n.Available:
		return []finding{problem("lower --cache-size and --memory-limit, or give the machine or the container more memory",
			"the node may use %s, but there are only %s", style.Size(n.Memory), style.Size(n.Available))}
	}
	return []finding{fine("the node uses up to %s of %s", style.Size(n.Memory), style.Size(n.Available))}
}

// enoughFiles is a limit on open files that suffices for the engine and a few thousand clients.
const enoughFiles = 4096

func checkFiles(_ context.Context, n *hostNeeds) []finding {
	switch {
	case n.MaxFiles == 0:
		return []finding{unknown("the limit on open files is unknown")}
	case n.MaxFiles < enoughFiles:
		return []finding{problem("raise the hard limit, with `ulimit -Hn 65536` or LimitNOFILE=65536 in a systemd unit",
			"the node may open only %d files and connections; it should be %d or more", n.MaxFiles, enoughFiles)}
	}
	return []finding{fine("up to %s open files and connections", style.Count(int64(n.MaxFiles)))}
}
