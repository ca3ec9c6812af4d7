// Package memory is the oracle for the bounds on what a node holds and returns. It also counts the
// limits that a run reaches.
//
// The sizes come from walking the node's queues and tables, and from the responses that clients
// get, so they do not depend on the running totals by which the node enforces its limits. A running
// total that differs from the measurement is a violation too: sooner or later the node either
// exceeds the limit, or rejects requests for which it has room.
package memory
