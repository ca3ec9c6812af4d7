// Package sweep searches for a linearization of the histories that have no fast exact algorithm:
// counters with different increments, and sets that have both removals and reads of all members.
//
// The search moves through the history in time order. A state consists of the object's value and
// the open operations: those that may take effect next, because they were called before the first
// of them returns. A read that matches the value is linearized at once, which never loses a
// solution. Of several equal updates only the one that returns first is tried, and updates with an
// unknown outcome are merely counted.
//
// States are visited best first, as in sequential decoding: progress earns points, and unlikely
// moves cost points. The search therefore revises its recent choices before it assumes that an
// update with an unknown outcome took effect. To bound its memory, it works in stages and forgets
// the alternatives of earlier stages. If a stage fails, the search tries to refute a short window
// around the failure, and otherwise repeats the stage from an earlier point or with more states.
//
// Contract, by number:
//
//	SWEEP-1  A history passes only after the order that was found has been replayed.
//	SWEEP-2  A history is refuted only by an exhaustive search of the whole history, or of a window
//	         in which every operation outside the window is given the benefit of the doubt.
//	SWEEP-3  Every state is charged to the budget, and the search ends when the budget does.
package sweep
