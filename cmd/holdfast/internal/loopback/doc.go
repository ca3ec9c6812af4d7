// Package loopback serves pages over HTTP to browsers on this machine.
//
// Invariants:
//
//	LOOP-1  A guarded handler gets only requests with a loopback host, so that a foreign page whose
//	        name resolves to this machine reads nothing.
//	LOOP-2  A server that is told to stop completes open requests, for up to 5 s.
package loopback
