// Package dialog is what the dialogs of all APIs share. A dialog draws calls from the description
// of its API, makes them, and compares each response with a model. Whoever runs it supplies only a
// Condition, such as a full disk or a restricted user, under which the model predicts the
// responses. Package etcddialog has etcd's API, and package keydialog has those of Holdfast's own
// keys.
//
// # Invariants
//
//	DIALOG-1  A call is refused if and only if the Condition does not allow what it demands. A
//	          refused call changes nothing.
//	DIALOG-2  Without faults, a call that the model allows to finish does so within Patience. It has
//	          no deadline, and is never repeated.
//	DIALOG-3  Each round of a dialog has every method of its API. The pairs of method and condition
//	          that occur are recorded, and so are the fields of requests and responses.
//	DIALOG-4  Some order of the calls of a contest, consistent with their starts and ends, explains
//	          all of their results. The model continues from that order.
package dialog
