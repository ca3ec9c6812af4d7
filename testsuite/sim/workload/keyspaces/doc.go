// Package keyspaces is the workload of etcd's API. The shared clients send random commands and
// queries to one or two keyspaces. Dedicated processes stand for the nodes that serve the API: they
// run the real hubs and watch streams of kv/etcd/stream.
//
// The oracle executes the committed logs in the model of package etcdmodel. Responses carry log
// indexes or revisions, so no check needs a search. A call of the plan has only a seed. Its request
// is drawn when it begins, so that it fits the revisions and the leases that exist then.
//
// Clients read only a small part of the state. The oracle therefore also audits the records of each
// replica after restarts, Raft snapshots, upgrades and sweeps, and requires in the end that
// compacted history is freed.
package keyspaces
