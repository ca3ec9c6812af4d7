package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

const (
	// The nodes are asked for their digests after minDigestPoll, and then less and less often.
	minDigestPoll, maxDigestPoll = 10 * time.Millisecond, time.Second
	// digestPatience is how long no replica may make progress before a comparison starts over. It
	// does so digestAttempts times.
	digestPatience = 5 * time.Second
	digestAttempts = 3
)

// dataChecks are the parts of `check cluster` that read all data.
type dataChecks struct {
	scrub, compare bool
	timeout        time.Duration
}

func (d *dataChecks) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&d.scrub, "scrub", false, "make each node verify the checksums of all its data now, and wait for that")
	c.Flags().BoolVar(&d.compare, "compare", false, "compare the contents of each partition's replicas at one log position")
	c.Flags().DurationVar(&d.timeout, "data-timeout", 12*time.Hour, "timeout of --scrub and --compare together")
}

// run adds the results of the requested checks to c. What could not be checked makes a healthy
// cluster's outcome unknown.
func (d *dataChecks) run(ctx context.Context, endpoints []string, c *condition) {
	if !d.scrub && !d.compare || c.Outcome == verdict.Unknown {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	reports := nodestatus.QueryAll(ctx, endpoints)
	var found findings
	if d.scrub {
		c.summary += "; " + found.scrub(ctx, reports)
	}
	if d.compare {
		c.summary += "; " + found.compare(ctx, reports)
	}
	if len(found.problems) > 0 {
		c.Outcome = verdict.Violated
	} else if len(found.unchecked) > 0 && c.Outcome == verdict.Pass {
		c.Outcome = verdict.Unknown
	}
	c.Problems = append(slices.Insert(c.Problems, 0, found.problems...), found.unchecked...)
}

// findings has what is wrong with the data, and what could not be checked.
type findings struct{ problems, unchecked []string }

// scrub makes all nodes verify their data at the same time, and returns a summary.
func (f *findings) scrub(ctx context.Context, reports []nodestatus.Report) string {
	passes := make([]*kvpb.ScrubStatus, len(reports))
	errs := make([]error, len(reports))
	var running sync.WaitGroup
	for i, r := range reports {
		if r.Status == nil {
			continue // If it is a member, the other checks report it.
		}
		running.Go(func() {
			errs[i] = callNode(ctx, r.Endpoint, func(c kvpb.ClusterClient) (err error) {
				passes[i], err = c.Scrub(ctx, &kvpb.ScrubRequest{})
				return err
			})
		})
	}
	running.Wait()
	var bytes uint64
	for i, pass := range passes {
		switch id := reports[i].Status.GetNode(); {
		case errs[i] != nil:
			f.unchecked = append(f.unchecked, fmt.Sprintf("node %d was not verified: %v", id, errs[i]))
		case pass.GetDamage() != "":
			f.problems = append(f.problems, fmt.Sprintf("the data of node %d is damaged: %s", id, pass.Damage))
		case pass.GetError() != "":
			f.problems = append(f.problems, fmt.Sprintf("node %d cannot read its data: %s", id, pass.Error))
		}
		bytes += pass.GetBytes()
	}
	return "verified " + style.Size(bytes)
}

// compare compares the replicas of one group after the other, and returns a summary.
func (f *findings) compare(ctx context.Context, reports []nodestatus.Report) string {
	var endpoints []string
	groups := map[uint64]bool{}
	for _, r := range reports {
		if r.Status != nil {
			endpoints = append(endpoints, r.Endpoint)
		}
		for _, g := range r.Status.GetGroups() {
			groups[g.Group] = true
		}
	}
	var records uint64
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		name := fmt.Sprint("partition ", group)
		if group == placement.MetaGroup {
			name = "the metadata group"
		}
		digests, voters, err := digestsOf(ctx, endpoints, group)
		for attempt := 1; errors.Is(err, errNoDigest) && attempt < digestAttempts; attempt++ {
			digests, voters, err = digestsOf(ctx, endpoints, group)
		}
		if text := disagreement(digests, voters); text != "" {
			f.problems = append(f.problems, fmt.Sprintf("the replicas of %s differ %s", name, text))
		}
		if err != nil {
			// The other groups would most likely wait just as long for the same node.
			f.unchecked = append(f.unchecked, fmt.Sprintf("the comparison ended at %s: %v", name, err))
			break
		}
		for _, d := range digests {
			records += d.Records
			break
		}
	}
	return "the replicas agree on " + style.CountOf(records, "record")
}

var (
	errNoDigest    = errors.New("no digest")
	errDataTimeout = errors.New("--data-timeout has passed")
)

// digestsOf returns the digests of a group's voters at one log index, by node, and the number of
// voters. If some digests are missing, it returns the others together with an error.
func digestsOf(ctx context.Context, endpoints []string, group uint64) (map[uint64]*kvpb.ReplicaDigest, int, error) {
	index, voters, err := orderDigests(ctx, endpoints, group)
	if err != nil {
		sleep.For(ctx, maxDigestPoll) // An election may be in progress.
		return nil, 0, err
	}
	done := map[uint64]*kvpb.ReplicaDigest{}
	var progress uint64
	progressed := time.Now()
	for pause := minDigestPoll; sleep.For(ctx, pause); pause = min(2*pause, maxDigestPoll) {
		// A digest of an earlier request counts as progress too, since it has to end first.
		var records uint64
		for _, r := range nodestatus.Query(ctx, endpoints) {
			for _, g := range r.Status.GetGroups() {
				if g.Group != group || !slices.Contains(voters, r.Status.Node) {
					continue
				}
				records += g.Digest.GetRecords()
				if g.Digest.GetIndex() == index && g.Digest.Done {
					done[r.Status.Node] = g.Digest
				}
			}
		}
		missing := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return done[id] != nil })
		switch {
		case len(missing) == 0:
			return done, len(voters), nil
		case records != progress:
			progress = records
			progressed = time.Now()
		case time.Since(progressed) >= digestPatience:
			return done, len(voters), fmt.Errorf("%w from %s %s, which may be down, behind or of an older version",
				errNoDigest, plural.Form(len(missing), "node", "nodes"), list(missing))
		}
	}
	return done, len(voters), errDataTimeout
}

// orderDigests asks the leader of a group for digests, and returns their index and who computes
// them.
func orderDigests(ctx context.Context, endpoints []string, group uint64) (index uint64, voters []uint64, err error) {
	reports := nodestatus.Query(ctx, endpoints)
	leader, g := nodestatus.Leader(reports, group)
	if leader == nil {
		return 0, nil, fmt.Errorf("%w without a leader", errNoDigest)
	}
	at := slices.IndexFunc(reports, func(r nodestatus.Report) bool { return r.Status == leader })
	var resp *kvpb.DigestResponse
	err = callNode(ctx, reports[at].Endpoint, func(c kvpb.ClusterClient) (err error) {
		resp, err = c.Digest(ctx, &kvpb.DigestRequest{Partition: group})
		return err
	})
	if err != nil {
		return 0, nil, fmt.Errorf("node %d: %w", leader.Node, err)
	}
	if resp.Code != kvpb.Code_OK {
		return 0, nil, fmt.Errorf("%w: %s", errNoDigest, resp.Message)
	}
	return resp.Index, g.Voters, nil
}

// disagreement describes which nodes have which digest, or returns "" if all have the same. voters
// includes those without a digest.
func disagreement(digests map[uint64]*kvpb.ReplicaDigest, voters int) string {
	var statuses []*kvpb.NodeStatus
	var index uint64
	for _, id := range slices.Sorted(maps.Keys(digests)) {
		statuses = append(statuses, &kvpb.NodeStatus{Node: id})
		index = digests[id].Index
	}
	parts := groupNodes(statuses, func(s *kvpb.NodeStatus) string {
		return fmt.Sprintf("%s with sum %016x", style.CountOf(digests[s.Node].Records, "record"), digests[s.Node].Sum)
	})
	if len(parts) < 2 {
		return ""
	}
	advice := "no majority agrees, so keep the data of all nodes"
	if largestAgreement(digests) > voters/2 {
		advice = "stop the node that is outvoted, move its wal and engine away, and start it with --rejoin, one node at a time"
	}
	return fmt.Sprintf("at entry %d (%s): %s; see docs/runbooks/damaged-data.md", index, strings.Join(parts, " and "), advice)
}

// largestAgreement returns the highest number of equal digests.
func largestAgreement(digests map[uint64]*kvpb.ReplicaDigest) (most int) {
	counts := map[[2]uint64]int{}
	for _, d := range digests {
		contents := [2]uint64{d.Records, d.Sum}
		counts[contents]++
		most = max(most, counts[contents])
	}
	return most
}

// callNode makes calls to one node, and returns their error in words for an operator.
func callNode(ctx context.Context, address string, call func(kvpb.ClusterClient) error) error {
	conn, err := connect.Open(ctx, address)
	if err == nil {
		defer conn.Close()
		err = call(kvpb.NewClusterClient(conn))
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return errDataTimeout
	case connect.Unsupported(err):
		return nodestatus.ErrUnsupported
	}
	return errors.New(connect.Cause(err))
}
