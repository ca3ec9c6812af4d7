// Package etcdmodel is a sequential model of one keyspace of etcd's API, and a generator of random
// requests for it. It shares only the messages with kv/keyspace, and does not depend on the
// simulation.
//
// The model is naive on purpose: it keeps a copy of all keys for each revision, and never deletes
// any history. It follows etcd 3.7, with two differences: it rejects every transaction that could
// change a key twice, and keys that a sort considers equal stay in ascending order. It has no
// limits on sizes, no members and no loads. A keyspace with a quota or a retention time needs
// Model.Follow after each step.
package etcdmodel
