package spec

import (
	"embed"

	"github.com/holdfastdb/holdfast/spec/lang"
)

//go:embed *.spec
var files embed.FS

// Raft returns the specification of one Raft group.
func Raft() *lang.Spec { return mustLoad("raft.spec") }

// Partition returns the specification of one partition and its clients, which imports Raft.
func Partition() *lang.Spec { return mustLoad("partition.spec") }

// Commit returns the specification of two-phase commit.
func Commit() *lang.Spec { return mustLoad("commit.spec") }

// mustLoad loads a file of this package. Tests make sure that they are all valid.
func mustLoad(name string) *lang.Spec {
	s, err := lang.Load(name, files.ReadFile)
	if err != nil {
		panic(err)
	}
	return s
}
