// Package plan describes one simulated run as data: the cluster and its settings, the network, the
// work of the clients, and the faults, each with a virtual time. A plan is drawn from a seed (Draw,
// Swarm) or read from a file (Decode). The same plan always produces the same execution.
//
// This package does not know the individual workloads. They implement Workload and keep their items
// in a Section, and package sim/workload/all registers them. Only Plan.Operations is a plain field,
// because faults and other workloads are drawn around the operations.
//
// A Fault says when it begins, how long it lasts and which nodes it hits. Its FaultKind is a single
// value that defines the rest: how such faults are drawn, validated, injected, ended and described,
// and how their effects are counted. Each kind is declared with the others of its class
// (process.go, network.go, speed.go, clock.go, disk.go, member.go, placement.go, client.go) and
// listed in faults.go. In a run it acts on an ActiveFault, with the help of a Nemesis (package
// sim).
//
// Invariants:
//
//	PLAN-1  Draw is a pure function of the seed. Each part of a plan comes from its own random
//	        stream, so a change to one part leaves the others unchanged.
//	PLAN-2  A plan that Validate accepts can be executed, and so can that plan with operations,
//	        faults or clients removed (shrinking). At most a minority of its nodes lose their data
//	        or stay down.
//	PLAN-3  The encoding is stable byte for byte. Decode rejects unknown fields and everything that
//	        Validate rejects.
//	PLAN-4  The plans of Draw and DrawSharded are Fair: a correct cluster survives them.
//	PLAN-5  In every configuration that may be in effect, a majority of the voters keeps its data
//	        and comes back. Simulated, in-process and live runs all ask an Atlas, and skip a fault
//	        or a change of members that would violate this.
package plan
