// Package auth says what callers of a closed cluster may do, through gRPC and as Redis clients.
//
// A caller shows a certificate, a token or a password once, which gives it a Proof. For each call,
// batch or command the node's Guard makes a Permit of that, from the newest list of users. What a
// request needs is in one table, with every method and every field of the wire interface.
//
// Contract, by number:
//
//	ACCESS-1  What the table does not name is refused. A test fails for each method, field and value
//	          without a row.
//	ACCESS-2  A condition on a key needs the right to read it: the answer tells its value.
//	ACCESS-3  A request is allowed whole or refused. A scan or watch must lie within a granted
//	          prefix: no result is left out.
//	ACCESS-4  A new list also applies to open connections and watches. A node that has no list yet
//	          lets users wait.
//	ACCESS-5  A user with rights to only some keys uses only sessions that it opened, and opens a
//	          bounded number of them each second.
//	ACCESS-6  The audit log has no key, value or secret, and a bounded number of lines each second.
package auth
