// Package console implements `holdfast console`, a web page that shows the state of a cluster.
// Its texts come from package cluster, so that the page and the commands agree.
//
// Invariants:
//
//	CONSOLE-1  Only requests with a loopback host are served, and only GET and HEAD: the page
//	           changes nothing.
//	CONSOLE-2  The page loads nothing from elsewhere, and its content security policy forbids it. It
//	           inserts data from the cluster as text, never as HTML.
//	CONSOLE-3  Queries run one at a time, and end with their HTTP request or after --timeout.
//	CONSOLE-4  If the cluster does not respond, the page says why and what to do.
//	CONSOLE-5  Charts can be read as tables, and no information is conveyed by colour alone.
//	CONSOLE-6  The console collects the nodes' samples even while no page is open. The line of a
//	           node that has died or restarted stays, with a gap where the node was down.
package console
