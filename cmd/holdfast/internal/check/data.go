package check

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// DataCommand returns `check data DIR`.
func DataCommand(streams *style.Streams, format *style.Format) *cobra.Command {
	var dump bool
	c := &cobra.Command{
		Use:   "data DIR",
		Short: "Check the data directory of a stopped node for damage",
		Long: "Check the data directory of a stopped node without changing it: every record of the log, every block of the storage\n" +
			"engine, every record of the state machine, the consistency of the log with the engine, and the metadata files. The\n" +
			"command reports the location of any damage, and what the next start will do about it. A torn write at the end of the\n" +
			"log is not damage: the next start truncates it.\n\n" +
			"Exit codes: 0 intact, 10 damaged, 11 no data or partly unreadable, 1 directory in use or not a node's data\n" +
			"directory.",
		Example: "  holdfast check data ./data/1\n" +
			"  holdfast check data ./data/1 --dump | less     # every record of the log",
		Args: exit.Args(1, 1),
		RunE: func(_ *cobra.Command, args []string) error { return runData(streams, *format, args[0], dump) },
	}
	c.Flags().BoolVar(&dump, "dump", false, "print every record in the log")
	return c
}

func runData(streams *style.Streams, format style.Format, dir string, dump bool) error {
	begin := time.Now()
	s, unlock, err := openSurvey(osio.ReadFS(), dir)
	if err != nil {
		return err
	}
	defer unlock()
	if dump {
		// The dump shows the error, and run reports it.
		_ = wal.Dump(s.fs, s.walDir(), streams.Out)
	}
	s.run()
	v := s.verdict()
	if format == style.JSON {
		if err := v.Encode(streams.Out); err != nil {
			return err
		}
	} else {
		s.print(streams, &v)
	}
	streams.Talk("checked in %s", style.Duration(time.Since(begin)))
	return exit.Ended(v.Outcome)
}

// print writes the findings as text.
func (s *survey) print(streams *style.Streams, v *verdict.Verdict) {
	streams.Data("%s: %s", painted(streams, v.Outcome), s.whose())
	for _, line := range s.facts {
		streams.Data("  %s", line)
	}
	printReasons(streams.Out, v.Reasons)
	for _, line := range s.notes {
		streams.Data("  note: %s", line)
	}
}

// verdict sums up the findings. Damage takes precedence over unreadable data, and unreadable data
// over an empty directory.
func (s *survey) verdict() verdict.Verdict {
	v := verdict.Verdict{Outcome: verdict.Pass, Violations: s.violations, Evidence: s.evidence}
	for i := range s.violations {
		v.Reasons = append(v.Reasons, s.violations[i].String())
	}
	for _, u := range s.undecided {
		v.Reasons = append(v.Reasons, "not decided: "+u)
	}
	switch {
	case len(s.violations) > 0:
		v.Outcome = verdict.Violated
	case len(s.undecided) > 0:
		v.Outcome = verdict.Unknown
	case !s.anything:
		v.Outcome = verdict.Vacuous
		v.Reasons = append(v.Reasons, "there is no data")
	}
	return v
}

// These texts say what the node does about the damage when it next starts.
const (
	setsAside = "the next start moves the log and the engine to a directory damaged-N, and restores the replicas from the other nodes, " +
		"if those are a sound majority"
	setsAsideWhenRead = "the node finds this soon after its start, and stops once the other nodes are a sound majority; its next start then moves " +
		"the log and the engine to a directory damaged-N, and restores the replicas from them"
	refuses = "the next start rejects the directory"
	// Without IDENTITY the owner of the data is unknown.
	refusesIdentity = refuses + ": restore IDENTITY from a backup of this directory; or move the directory away and start the node with an empty one " +
		"and --rejoin, which requires a majority of the other nodes"
	byHand = "if the other nodes are a sound majority, move the log and the engine away and start with --rejoin: see docs/runbooks/damaged-data.md"
)

// damage records a violation of one of the oracles below; next says what the next start does about
// it.
func (s *survey) damage(oracle, aspect, next, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.violations = append(s.violations, *verdict.Violationf(oracle, aspect, "%s; %s", text, next).On(0, uint64(s.id.Node)))
}

// The oracles of a data directory.
const (
	oracleIdentity = "directory-intact"
	oracleLog      = "log-intact"
	oracleEngine   = "engine-intact"
	oracleRecords  = "records-intact"
	oracleAgree    = "log-and-engine-agree"
)
