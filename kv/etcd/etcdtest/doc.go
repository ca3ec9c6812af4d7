// Package etcdtest is a client of etcd's API for tests, which makes the same calls over gRPC or as
// JSON. The module testsuite/compat/etcdclients uses etcd's own clients.
package etcdtest
