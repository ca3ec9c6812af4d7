// Package nemesis schedules faults, carries them out, and counts their effects.
//
// A Plan lists the faults that a test asks for. Plan.Schedules turns it into schedules, and Inject
// applies them to a Target, side by side. A Plan can also have a script, whose steps are injected
// once each. Inject is built on the Executor, which callers with schedules of their own use
// directly.
//
// Invariants:
//
//	NEMESIS-1  The schedules depend only on the plan and its seed. Each has one fault at a time and
//	           a quiet period before each, and ends within Plan.For. Together they have every
//	           listed fault at least once.
//	NEMESIS-2  Unless Fault.Nodes says otherwise, a fault hits at most Plan.Tolerates nodes (but
//	           at least one), and wipes and corruptions together damage at most Plan.Tolerates
//	           distinct nodes in a run. Power losses and disk errors are the exception: they also
//	           hit all nodes. Faults that can take a node down never overlap each other,
//	           except in a script.
//	NEMESIS-3  A fault that cannot be carried out is an error, and is never replaced by a weaker
//	           one. A node that has already exited is skipped.
//	NEMESIS-4  A fault counts only by its effects: nodes that were killed or paused, bytes that
//	           were held or delayed, connections that were reset, files that were damaged, calls
//	           that failed or waited, wrong times that were read, writes of a burst. A power loss
//	           counts only if it killed a node whose writes were seen. A listed fault that never
//	           had an effect makes the run inconclusive (but see IdleNetwork and
//	           Plan.Optional).
//	NEMESIS-5  The link rules of overlapping faults add up, and the end of a fault undoes only
//	           that fault. After healing, no link has a rule, no node or client is paused, and all
//	           disks and clocks work.
//	NEMESIS-6  In a reactive plan, a restarted node counts as down until it serves, and every second
//	           fault that isolates a node that takes writes lasts until other nodes have
//	           acknowledged writes of all keys that it may have made unavailable. Each wait ends
//	           after Plan.Patience. The run lasts until each listed fault has been injected, even
//	           if the waits take it beyond Plan.For, unless all nodes have died.
//	NEMESIS-7  A failover counts only if Target.Leader has named another node, or if another node
//	           has taken over the writes of a key. If a wait runs out before any has ended with a
//	           takeover, the run is inconclusive.
package nemesis
