// Package attack executes a plan against a store of real processes, and checks what the clients
// saw.
//
// Package scenario schedules the faults, with the plan's times scaled (Run.Scale). This package has
// the injectors: kills, pauses, power losses, disk errors, wrong clocks, cut and stalled links,
// changes of members and lost disks. They apply the faults with the Executor of package
// attack/nemesis, as `holdfast attack` does. Kinds that need a simulated disk, clock or lane are
// skipped and listed, and so is whatever is done in a weaker form. Half of the network faults stall
// links, as a partition does; the others reset connections, as a firewall does.
//
// Invariants:
//
//	ATTACK-1  Each kind of fault of the plan that can be carried out must have taken effect at
//	          least once, or the run is vacuous. A network fault takes effect by the bytes that it
//	          held or the connections that it broke, on its own links while it was active; others
//	          as PROC-2 says.
//	ATTACK-2  Time decides nothing: if clients do not succeed after healing within Run.Patience,
//	          if partitions still move, or if a node cannot be started, the verdict is unknown.
//	ATTACK-3  Changes of members and replacements of disks happen one at a time, and only if the
//	          cluster must survive them (PLAN-5). No disk is wiped after a change of members, and
//	          a node is removed only while three others remain.
//	ATTACK-4  A plan of Draw is valid for the simulation as well, so that the same violation can
//	          be sought there.
//	ATTACK-5  A power loss takes effect only if it killed a node whose writes were seen by the
//	          tracking. Where nothing can be tracked it is a kill, and the run says why.
package attack
