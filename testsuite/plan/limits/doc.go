// Package limits lets a plan make the bounds, batch sizes and history lengths of the store very
// small. With the values of production, a run would never reach most of them, and the code that
// enforces them would go untested. testsuite/plan/limits/README.md lists the limits.
//
// A Set holds the values of one plan. It applies them to the configuration of a node or a client,
// simulated or real. All nodes of a cluster must get the same Set, because some limits change the
// results of log entries. The package depends on neither the simulator nor the plan.
package limits
