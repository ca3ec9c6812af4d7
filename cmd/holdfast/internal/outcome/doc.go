// Package outcome classifies the errors of kv/client by what is known about the request's effect,
// and turns them into messages and exit codes.
//
// Invariants:
//
//	OUTCOME-1  A classification is never wrong: a request that is NotApplied or Denied changed
//	           nothing and never will, and one that is Unknown may have taken effect or may do so
//	           later. In a request for many keys each key has its own outcome, and the request as a
//	           whole is NotApplied or Denied only if no key was changed.
//	OUTCOME-2  A failed condition and a missing key are results, not errors.
package outcome
