package control

import "github.com/holdfastdb/holdfast/testsuite/rules"

// New returns the checker for a run.
func New(*rules.Env) rules.Checker { return nil }
