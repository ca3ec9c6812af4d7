// Package ranges is the workload of lists, and of transactions that list ranges, while other
// clients insert, move and delete the keys in those ranges, or delete whole ranges.
//
// The history records a list as a read of every key that it shows as present or absent, so a
// phantom is a cycle for checker/txn. Counts, and lists without values, do not fit into a history.
// Package model therefore checks each list too, against the committed logs.
//
// A [Call] is plain data, and an [Attempt] turns what a client has seen into the operations of a
// history, so real clients can execute the same plans as simulated ones.
//
// Two situations remove the passing faults around them, because they need nearly all their calls to
// succeed: a deposed leader that a client still trusts, and a dense burst of writes and lists.
package ranges
