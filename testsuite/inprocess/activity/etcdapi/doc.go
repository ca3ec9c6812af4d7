// Package etcdapi has the activities that use keyspaces through etcd's API during the faults, and
// compare what they see with checker/etcdmodel. The other activities use its requests and its
// reading of errors.
package etcdapi
