// Package limit names the bounds, batch sizes and history lengths of a node, so that its parts can
// report when they reach one. The values are fields of node.Config and of the Limits types in it.
// testsuite/plan/limits/README.md lists them.
package limit
