package spec

import (
	_ "embed" // for the specifications

	"github.com/holdfastdb/holdfast/spec/lang"
)

//go:embed raft.spec
var raftText string

//go:embed commit.spec
var commitText string

// Raft returns the specification of one Raft group.
func Raft() *lang.Spec { return mustParse("raft.spec", raftText) }

// Commit returns the specification of two-phase commit.
func Commit() *lang.Spec { return mustParse("commit.spec", commitText) }

// mustParse parses a text of this package. Tests make sure that they are all valid.
func mustParse(name, text string) *lang.Spec {
	s, err := lang.Parse(name, text)
	if err != nil {
		panic(err)
	}
	return s
}
