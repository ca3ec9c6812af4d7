// Package keydialog makes random calls on Holdfast's own keys, and compares every response with one
// model of those keys. It draws Redis commands from the table that COMMAND returns, and calls of
// the gRPC service Store from its descriptors. The Go client executes the calls of Store too. No
// other client may write the keys of a dialog, and their TTLs do not pass during a run.
package keydialog
