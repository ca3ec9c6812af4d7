// Package storage checks the rules of the log, the engine, the data directory and the transfer of
// Raft snapshots.
//
// Most of these rules are about crashes, and a crash at just the wrong disk operation is rare. So
// the checker does not wait for one. Before a disk operation, it recovers the bytes that a power
// loss would keep, and compares the result with the records that the log has reported as durable.
// Such an audit reads whole files, so a run audits its first occasions of each kind and then
// fewer and fewer. Disks that a fault has damaged are not audited.
//
// testsuite/sim/rules/README.md lists the rules.
package storage
