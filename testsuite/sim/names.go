package sim

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Judge is verdict.Judge for a run of any engine. Its messages name replicas and groups as the
// commands of Holdfast do.
func Judge(c verdict.Case) verdict.Verdict {
	v := verdict.Judge(c)
	for i := range v.Violations {
		bad := &v.Violations[i]
		bad.Message = nameIDs(bad.Message)
		bad.Node = raft.ReplicaID(bad.Node).Node()
		v.Reasons[i] = nameIDs(bad.String())
	}
	return v
}

// longNumber matches the numbers that may be the ID of the metadata group, or of a later replica.
var longNumber = regexp.MustCompile(`\b\d{10,13}\b`)

// nameIDs replaces the IDs in a message that nobody recognizes: 4294967296 is the metadata group,
// and 4294967298 is replica 2.1, of node 2 and generation 1. Oracles, specifications and panics of
// the store all print plain numbers, so this is done once for their text.
func nameIDs(text string) string {
	text = strings.ReplaceAll(text, fmt.Sprint("group ", uint64(placement.MetaGroup)), "the metadata group")
	return longNumber.ReplaceAllStringFunc(text, func(digits string) string {
		number, _ := strconv.ParseUint(digits, 10, 64) // The pattern limits its size.
		id := raft.ReplicaID(number)
		switch {
		case number == placement.MetaGroup:
			return "metadata"
		case id.Generation() > 0 && id.Node() >= 1 && id.Node() <= plan.MaxNodes+plan.MaxSpares:
			return fmt.Sprintf("%d.%d", id.Node(), id.Generation())
		}
		return digits
	})
}
