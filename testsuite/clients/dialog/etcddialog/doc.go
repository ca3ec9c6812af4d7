// Package etcddialog makes random calls of etcd's API on one keyspace, and compares everything that
// it receives with package etcdmodel: unary calls alone and in bursts, whole streams, and the calls
// that wait for a lock or observe an election. It needs only the ports of the servers, and no
// other client may write the keyspace.
package etcddialog
