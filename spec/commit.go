package spec

import (
	_ "embed" // for the specification

	"github.com/holdfastdb/holdfast/spec/lang"
)

//go:embed commit.spec
var commitText string

// Commit returns the specification of two-phase commit.
func Commit() *lang.Spec { return mustParse("commit.spec", commitText) }
