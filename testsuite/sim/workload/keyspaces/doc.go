// Package keyspaces is the workload of etcd's API. The shared clients send random commands and
// queries to one or two keyspaces. Dedicated processes stand for the nodes that serve the API: they
// run the real hubs and watch streams of kv/etcd/stream, usually with tiny windows, responses and
// pages. Watches start in the past, the present and the future. Their clients cancel them, ask for
// progress, stop reading, and resume on a new stream.
//
// The oracle executes the committed logs in the model of package etcdmodel. Responses carry log
// indexes or revisions, so no check needs a search. A call of the plan has only a seed. Its request
// is drawn when it begins, so that it fits the revisions and the leases that exist then. The
// oracle requires the following:
//
//   - Each entry has the model's reply. An acknowledged write was executed once, during its call, a
//     failed write never, and any other at most once.
//   - A read returns the state at its log index, which was current during the call. The pages of a
//     range add up to the range at its first page.
//   - A lease expires with the entry that the model predicts, not before its TTL has passed in real
//     time, and at the latest soon after healing.
//   - When a stream names a revision, its watch has received exactly the events up to it. A watch
//     ends only for a reason. After healing it catches up, and gets the progress that it asks for.
//
// Clients read only a small part of the state. The oracle therefore also audits the records of each
// replica after restarts, Raft snapshots, upgrades and sweeps, and requires in the end that
// compacted history is freed.
package keyspaces
