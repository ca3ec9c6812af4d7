// Package linear decides whether a history is linearizable: whether every operation can be assigned
// a point in time between its call and its return, so that executing the operations in that order
// on a versioned register per key produces the recorded responses.
//
// Linearizability is local (Herlihy and Wing 1990, theorem 1): a history is linearizable if and
// only if its subhistory for each key is. Each key is checked separately, with limits on work,
// memory and, optionally, time. Several methods are tried in turn until one decides: replaying the
// order given by the log positions in the responses (witness.go), comparing the zones of the writes
// (checker/zone), tracking the possible states of the register from event to event if values repeat
// (sweep.go), and searching for an order one return at a time (lazy.go). Porcupine is used only if
// more than 512 operations overlap, and to draw pictures.
//
// In the register model, a key is initially absent, or has Options.Initial. A write gives it a
// value and a version; versions of a key strictly increase in the order in which its writes took
// effect, across deletes too. A read returns value and version, a conditional write whose condition
// fails returns the actual value and version, and a delete reports whether the key existed.
//
// # Invariants
//
//	LIN-1  A violation is reported only if no linear order exists: unknown outcomes may have taken
//	       effect at any time after their call, or never; unknown versions may be any that fit.
//	LIN-2  A failed operation took no effect; a read that saw its value is a violation.
//	LIN-3  When a limit is reached the key is undecided, and never passes.
//	LIN-4  Without a Timeout or a cancellation, the result is a function of history and options.
//	LIN-5  A finding names the operation at which the history stops being linearizable: the prefix
//	       up to its return is not linearizable, and every shorter prefix is. If a few operations
//	       contradict each other by themselves, the finding lists them, and its picture shows only
//	       them.
//	LIN-6  Stale reads are ignored, except that the values they returned must have been written.
//	LIN-7  Every search stops promptly at the Timeout and at the end of the context. A violation
//	       that is certain by then is reported, and is exempt from LIN-5 (Finding.Unminimized).
//
// Both searches start from facts that can be inferred in advance. Without these, a few dozen
// unknown outcomes on one key would make the searches exponential:
//
//   - An unknown write whose unique value was seen took effect before the first response that shows
//     it, with the version that this response reports.
//   - An unknown write whose value was never read can matter only to a delete that found the key,
//     so it is tried only right before such a delete. If there is none, the write is left out.
//   - An unknown delete can only matter to a response that shows the key absent, so it is tried
//     only right before such a response.
//   - The versions in responses never decrease along any order.
//
// Histories that the zones do not decide can still exceed the bounds if a hundred operations
// overlap on one key, and values repeat or only some of the responses report versions.
//
// Not checked here: transactions (checker/txn). A history that has any is undecided.
package linear
