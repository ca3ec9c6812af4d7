// Package control checks the rules of the control plane, of routing and of leadership checks, at
// the step that breaks them. testsuite/sim/rules/README.md lists the rules with the invariants that
// they come from.
//
// The checker keeps one nodeState for each incarnation of a node, so nothing that it demands of a
// node depends on what the node knew before a restart. Each file has the rules of one part:
//
//	standing.go    what removed and unknown nodes may cause and learn
//	tables.go      what a node does with its partition table, and how it finds the driver
//	proposals.go   what leaders propose: configurations, feature levels and records
//	levels.go      when a node may ask for an upgrade
//	targets.go     the replicas that a leader must add
//	decisions.go   the changes that the placement driver makes
//	waiting.go     the changes that the placement driver must not postpone
//	checks.go      leadership checks
//	quiescence.go  when quiescent replicas must wake
//	routing.go     which partition serves a key
//	client.go      the requests of a client's core
package control
