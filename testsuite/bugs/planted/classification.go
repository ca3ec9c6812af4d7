package planted

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/overlay"
)

// Classification says how a bug relates to the specification, and whether that rejects it.
type Classification struct {
	Class Class `yaml:"class"`
	// Rule is the step and guard that reject the bug, such as "AdvanceCommitIndex/current-term". It
	// is empty if the specification does not reject the bug.
	Rule string `yaml:"rule"`
	// Test, if set, is the test in which Rule rejects the bug, because simulated runs do not.
	Test Directed `yaml:"test"`
	// Reason explains why a safety bug is not rejected, or a class that is not obvious.
	Reason string `yaml:"reason"`
}

// Class says whether a bug counts when the specification is measured. It depends only on the code
// that the bug changes and on its possible harm, never on whether the bug is rejected.
type Class string

const (
	// Covered is a safety bug in behavior that the specification describes.
	Covered Class = "covered"
	// Outside is a safety bug in behavior that the specification leaves out, such as read leases.
	Outside Class = "outside"
	// NotSafety is a bug that can only harm liveness, availability or resources.
	NotSafety Class = "not-safety"
	// OtherLayer is a bug in a layer above Raft and transactions, such as placement or watches.
	OtherLayer Class = "other-layer"
)

// IsSafetyBug reports whether the bug is a safety bug of Raft, sessions or transactions.
func (c *Classification) IsSafetyBug() bool { return c.Class == Covered || c.Class == Outside }

func (c *Classification) validate() error {
	switch {
	case *c == Classification{}:
		return nil
	case !c.IsSafetyBug() && c.Class != NotSafety && c.Class != OtherLayer:
		return fmt.Errorf("specification: class must be %s, %s, %s or %s", Covered, Outside, NotSafety, OtherLayer)
	case !c.IsSafetyBug() && c.Rule != "":
		return errors.New("specification: only a safety bug has a rule")
	case c.IsSafetyBug() && (c.Rule == "") == (c.Reason == ""):
		return errors.New("specification: a safety bug has either the rule that rejects it, or the reason why none does")
	case c.Test != Directed{} && (c.Rule == "" || c.Test.Package == "" || c.Test.Run == ""):
		return errors.New("specification: a test needs a package, a run pattern and the rule that rejects the bug in it")
	}
	return nil
}

// classifiedPackages contain Raft, the code for its durability, reads and watches, and the
// coordinator of transactions.
var classifiedPackages = []string{"raft", "kv/node", "kv/replica", "kv/watch", "kv/wal", "kv/txn"}

// classifiedFamilies begin the IDs of the bugs that are classified in any package: those of
// applying entries, reads, sessions, snapshots, transactions and lists.
var classifiedFamilies = []string{"COMM", "READ", "SESS", "SNAP", "TXN", "LIST"}

// needsClassification reports whether the mutant may be a safety bug in what the specifications are
// about.
func (m *Mutant) needsClassification() bool {
	family, _, _ := strings.Cut(m.ID, "-")
	return slices.Contains(classifiedFamilies, family) || slices.ContainsFunc(m.Edits, func(e overlay.Edit) bool {
		return slices.ContainsFunc(classifiedPackages, func(p string) bool { return strings.HasPrefix(e.Package+"/", p+"/") })
	})
}
