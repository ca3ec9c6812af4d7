// Package crosscheck lets Porcupine (github.com/anishathalye/porcupine) decide whether the
// operations on each key are linearizable, so that no verdict rests on our own checkers alone. It
// shares only the types of checker/history with them. model.go is the whole specification of a key.
//
// # Invariants
//
//	CROSS-1  A write with an unknown outcome may take effect at any time after its call, or never.
//	         An operation that failed takes no effect.
//	CROSS-2  The budget of a key is a number of steps, which also bounds its memory. The result is
//	         therefore a function of the operations alone.
//	CROSS-3  A key that exceeds its budget is undecided, unless it is rejected by CROSS-5.
//	CROSS-4  Pruning only refuses steps, so every order that Porcupine accepts is one of the model.
//	         If the model has any order, at least one is left.
//	CROSS-5  A key is also rejected if a weaker form of its history is, which has a budget of
//	         its own. Every order of the full history gives an order of the weaker one.
//
// Reads that asked for a stale value are not checked.
package crosscheck
