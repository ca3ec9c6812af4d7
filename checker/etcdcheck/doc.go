// Package etcdcheck checks a concurrent history of etcd's API. The revisions give the order of the
// writes, so there is no search: package etcdmodel executes the writes in that order, and all
// responses and watches are compared with it.
//
// Each write must begin with a put of a unique value. A watch of all keys then shows where a write
// without a response has taken effect, and a revision that begins with a deletion is the end of a
// lease.
package etcdcheck
