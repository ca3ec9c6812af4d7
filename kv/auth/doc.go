// Package auth authenticates and authorizes the clients of a secure cluster. The clients of all
// protocols are subject to the same decisions: packages grpcio, redis and etcd only extract
// credentials from their protocol, and package service classifies the errors of this package.
//
// A client presents a certificate, a token or a password once, which identifies it as a Principal.
// For each call, batch or command, the node's Guard derives the principal's current Permit from the
// newest list of users (package users). The permissions that a request requires come from one table
// with a rule for every method, field and value of the wire interface. The rules for operations on
// keys come from package kvop.
//
// # Invariants
//
//	ACCESS-1  Anything that has no rule is rejected. A test fails for each method, field and value
//	          that lacks one.
//	ACCESS-2  A condition on a key requires permission to read the key, because the response reveals
//	          its value.
//	ACCESS-3  A request is either allowed or rejected as a whole. A scan or a watch must lie within
//	          a granted prefix; results are never filtered.
//	ACCESS-4  A new list of users also applies to open connections, watches and waiting calls.
//	          A node that has no list yet tells users to try again.
//	ACCESS-5  A user with permissions for only some keys can use only the sessions that it opened,
//	          and can open only a bounded number of sessions each second.
//	ACCESS-6  The audit log contains no key, value or secret, and a bounded number of lines each
//	          second.
//	ACCESS-7  A lease of the Store service can be used only by the client that created it, and by
//	          operators. Like a lease of the Go client, it requires permission to read and write a
//	          key in each partition in which it has keys.
//	ACCESS-8  The certificates of a keyspace's own CA, the secrets of its users, and the tokens that
//	          its logins return are accepted only at its port, and only for its keys. If a keyspace
//	          requires users, each of them needs a grant.
//	ACCESS-9  A node changes nothing for a client, and reveals no key to it, unless it has recently
//	          confirmed its list of users. A node whose replicas are as old as its list may still
//	          serve stale reads.
//	ACCESS-10 A cluster snapshot gives a user the records of a keyspace only if that user could read
//	          all its keys at its port, whose CA the node must know unless there is no port.
//	          Otherwise the page is rejected, not filtered.
package auth
