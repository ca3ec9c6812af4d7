// Package cluster runs production nodes (kv/node) in a simulated world (netsim): it boots them from
// their simulated disks, watches what they send, and shows their state to oracles. The nodes cannot
// detect that they are simulated.
//
// Contract:
//
//	CLU-1  A boot is what a real start is: open the log, open the engine, start the node. Nothing
//	       but the disk survives a crash.
//	CLU-2  Watcher.AfterTurn is called after each turn of a node, and Watcher.Sending before each
//	       message leaves it.
//	CLU-3  Quirks (plan.Quirks) stay within the contract of kv/env: the completions of a lane's
//	       jobs come in order, nothing reaches an incarnation that is over, ticks come late or too
//	       often, never too seldom. Reports of refused connections may be false (ENV-6).
package cluster
