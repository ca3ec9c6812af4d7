// Package scenario executes plans on real servers, for in-process and live runs alike. The
// simulation has an event-driven scheduler of its own (package sim), and both take the meaning of a
// plan from package plan.
//
// An Engine says how faults are injected into its cluster. The Executor decides when, and on which
// node: it waits for triggers, asks the atlas, repeats faults that had no effect, grants overtime,
// and heals. A Record collects what the run finds. WithRestore adds the second cluster of a plan,
// and Result.Save writes the run to a directory.
//
// A plan means the same as in the simulation, or Result.Differences says what was left out or done
// differently. Each kind of fault that the engine has an injector for must take effect, and the
// clients must read back a write after a fault, or the run is inconclusive.
package scenario
