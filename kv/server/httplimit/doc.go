// Package httplimit bounds the connections and requests of an HTTP server without letting idle,
// slow or stuck clients keep others out.
//
// # Invariants
//
//	HTTP-1  At most the given number of connections is served. A further one is accepted too, and
//	        replaces the connection that has been quiet for the longest time.
//	HTTP-2  At most the given number of expensive requests runs at once. Their connections are not
//	        replaced, but a request that waits for its turn ends the oldest one after a while.
package httplimit
