// Package transactions is the workload of transactions over registers and append-only lists. It
// records them in the history, which must be strictly serializable.
package transactions
