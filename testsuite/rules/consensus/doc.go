// Package consensus checks the rules of the Raft core and its replica.
package consensus
