// Package etcdpb has the messages of etcd's v3 API that Holdfast serves, and those with which a
// node reaches the partition of a keyspace. It is not a stable interface: use etcd's own clients.
//
// The messages are declared here instead of imported from etcd's module. That module would become a
// requirement of every program that imports Holdfast's client, and its releases break older
// versions of etcd's client, which such a program may use while it migrates.
package etcdpb
