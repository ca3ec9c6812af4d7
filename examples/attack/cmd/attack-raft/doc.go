// Command attack-raft is a small key-value service on hashicorp/raft, as many programs have one.
// Only the leader serves, and the followers refuse with the status 421:
//
//	PUT /keys/KEY     sets a key to the body
//	GET /keys/KEY     returns its value, or the status 404
//	POST /keys/KEY    takes a ticket: adds 1 to the key, and returns the new number
//	POST /transfer    hands the leadership to another node
//
// With -reads verify it has a common bug. Its test shows how a Go test attacks its own binary with
// a workload and a fault of its own.
package main
