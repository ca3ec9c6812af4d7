// Package play serves a page with a simulated cluster (testsuite/sim/play), to this machine only.
//
// Invariants:
//
//	PLAYCMD-1  Only requests with a loopback host are served, and those that do something only if
//	           they come from the page itself.
//	PLAYCMD-2  The page loads nothing from elsewhere, and its content security policy forbids it.
//	PLAYCMD-3  The work of a request is bounded. One request is processed at a time.
//	PLAYCMD-4  The response to a bad request says what to do.
package play
