// Package connections has the activities in which something goes wrong between a client and its
// node: a connection is slow to open, a call is invalid or abandoned, or the node restarts or loses
// contact with the others.
package connections
