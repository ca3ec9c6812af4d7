package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// CheckCommand returns `check cluster`. endpoints is the default of --endpoints.
func CheckCommand(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := showCommands{&commands{streams: streams, format: format}}
	var data dataChecks
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Check a running cluster, in one line for cron and monitoring",
		Long: "Print one line that says whether a cluster is healthy, with the problems that `holdfast cluster status` lists.\n" +
			"--scrub and --compare also read all stored data, and need an operator's permissions.\n\n" +
			"Exit codes: 0 healthy, 10 problems, 11 no node responds, or some data could not be checked." + nodestatus.WhichCommand,
		Example: "  holdfast check cluster --endpoints 10.0.0.1:7001,10.0.0.2:7001\n" +
			"  */5 * * * *  holdfast check cluster >/tmp/state || mail -s holdfast admin </tmp/state     # in a crontab",
		Args: exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(c.Context(), s.Timeout)
			defer cancel()
			found := s.check(ctx)
			data.run(c.Context(), s.Endpoints, &found)
			return s.report(found)
		},
	}
	s.AddFlags(c, endpoints, 10*time.Second, "timeout of the check, apart from --scrub and --compare")
	data.addFlags(c)
	return c
}

// condition is the output of `check cluster`.
type condition struct {
	Outcome verdict.Outcome `json:"outcome"`
	Cluster string          `json:"cluster,omitempty"`
	// Problems lists what to fix, most severe first.
	Problems []string `json:"problems"`
	// Warnings are those about keyspaces and certificates. They do not change the outcome.
	Warnings []string `json:"warnings,omitempty"`
	// summary describes a cluster without problems.
	summary string
}

// check queries the nodes for their state, as `cluster status` does.
func (s showCommands) check(ctx context.Context) condition {
	reports := nodestatus.QueryAll(ctx, s.Endpoints)
	first := slices.IndexFunc(reports, func(r nodestatus.Report) bool { return r.Status != nil })
	if first < 0 {
		c := condition{Outcome: verdict.Unknown}
		for _, r := range reports {
			c.Problems = append(c.Problems, fmt.Sprintf("no answer from %s: %v", r.Endpoint, r.Err))
		}
		return c
	}
	c := condition{Outcome: verdict.Pass, Cluster: reports[first].Status.ClusterName, Problems: []string{}}
	if slices.ContainsFunc(reports, func(r nodestatus.Report) bool { return r.Status.GetSharded() }) {
		c.sharded(ctx, s.mover(), reports)
	} else {
		c.unsharded(ctx, reports)
	}
	c.Warnings = append(c.Warnings, nodestatus.OpenPortWarnings(reports, nodestatus.GuardedKeyspaces(reports)...)...)
	c.Warnings = append(c.Warnings, nodestatus.CertificateWarnings(reports, time.Now())...)
	if len(c.Problems) > 0 {
		c.Outcome = verdict.Violated
	}
	return c
}

func (c *condition) sharded(ctx context.Context, m *Mover, reports []nodestatus.Report) {
	p, err := m.Ask(ctx)
	if err != nil {
		c.Problems = append(c.Problems, "no node knows the placement: "+err.Error())
		return
	}
	sum := summarize(p, nodestatus.WithKeyspaces(ctx, p.compare(ctx, reports)))
	c.Problems = sum.Problems
	c.summary = fmt.Sprintf("%s, %s", sum.states(), plural.Of(int(sum.Partitions), "partition"))
	if sum.Progress.swapping() {
		c.summary += ", but " + swappingAdvice
	} else if !sum.Spare {
		c.summary += ", but if a node fails, some are unavailable until it is back"
	}
	c.addKeyspaces(&sum.survey)
}

func (c *condition) addKeyspaces(s *keyspaceSurvey) {
	c.Warnings = s.warnings()
	if len(s.all) > 0 {
		c.summary += "; " + plural.Of(len(s.all), "keyspace")
	}
	if s.missing > 0 {
		c.summary += "; keyspaces " + s.gap()
	}
}

func (c *condition) unsharded(ctx context.Context, reports []nodestatus.Report) {
	m, err := members(nodestatus.WithKeyspaces(ctx, reports))
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
		return
	}
	for _, x := range m.Members {
		if x.State != stateLeads && x.State != stateUp {
			c.Problems = append(c.Problems, strings.TrimSuffix(fmt.Sprintf("node %d: %s, %s", x.Node, x.State, x.Note), ", "))
		}
	}
	if len(c.Problems) == 0 {
		for _, l := range nodestatus.FindLagging(ctx, reports) {
			c.Problems = append(c.Problems, fmt.Sprintf("node %d is behind", l.Node))
		}
	}
	c.Problems = append(c.Problems, m.Problems...)
	c.summary = plural.Of(len(m.Members), "member")
	c.addKeyspaces(&m.survey)
}

// report prints the line, and returns an error with the matching exit code.
func (s showCommands) report(c condition) error {
	if *s.format == style.JSON {
		if err := style.PrintJSON(s.streams.Out, c); err != nil {
			return err
		}
		return exit.Ended(c.Outcome)
	}
	text := strings.Join(c.Problems, "; ")
	switch c.Outcome {
	case verdict.Pass:
		text = fmt.Sprintf("OK: cluster %s: %s", c.Cluster, c.summary)
	case verdict.Violated:
		text = fmt.Sprintf("PROBLEM: cluster %s: %s", c.Cluster, text)
	default:
		text = "UNKNOWN: " + text
	}
	for _, warning := range c.Warnings {
		text += "; warning: " + warning
	}
	s.streams.Data("%s", strings.ReplaceAll(text, "\n", " "))
	return exit.Ended(c.Outcome)
}
