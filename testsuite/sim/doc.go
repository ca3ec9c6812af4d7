// Package sim executes plans in the simulated world and checks the results.
//
// A run has four phases. Until Plan.HealAt, clients work while faults are injected. Then all faults
// end, except that the nodes in Plan.StayDead stay down. Then the clients must write and read every
// key within a bound of virtual time. Finally, without any client requests, a group transfers its
// leadership and a node restarts. All phases form one history, which must be linearizable, by
// the verdicts of both checker/linear and Porcupine.
//
// Invariants:
//
//	RUN-1  The same plan produces the same trace hash and the same verdict bytes, in any process
//	       and with any GOMAXPROCS.
//	RUN-2  The first violation of an oracle ends the run. The history up to that point is kept.
//	RUN-3  A run is vacuous, not passed, if one of its plan's fault kinds never took effect, or if
//	       no loss, duplication, delay or stall occurred although the plan made 50 of them likely.
//	       Only effects on the fault's own target, while the fault was active, count.
//	RUN-4  No run loses more than a correct system can survive. A fault or membership change that
//	       plan.Atlas forbids is skipped (PLAN-5).
//	RUN-5  Observing a run (Options) does not change its execution.
//	RUN-6  If the plan has Overtime, a kind of fault that had no effect is repeated, and healing is
//	       postponed until it has one, by at most that time. Nothing after healing counts as an
//	       effect. A plan without Overtime runs exactly the faults that it lists.
//	RUN-7  A run is vacuous unless it would have noticed the loss of some write: that write was
//	       acknowledged, a fault that took effect was active afterwards, and a later operation saw
//	       its value. In-process and live runs have the same rule.
package sim
