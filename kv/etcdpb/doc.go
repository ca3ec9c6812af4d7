// Package etcdpb has the messages of etcd's v3 API that Holdfast serves, and those with which a
// node reaches the partition of a keyspace. It is not a stable interface: use etcd's own clients.
package etcdpb
