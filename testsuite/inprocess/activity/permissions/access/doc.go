// Package access is a model of users and permissions, written from docs/reference/security.md. It
// shares no code with package kv/auth.
//
// A List says what each client may do. A Timeline has the lists that an operator has requested, and
// knows which of them each node may have enforced at any time. From that it derives whether a call
// had to be allowed, had to be denied, or could have either outcome.
//
// # Invariants
//
//	PERM-1 A node enforces no list that is older than the newest one that it has reported since its
//	       last start, and no list that the operator has not requested yet.
//	PERM-2 A call may take several steps, each under another list. It may be allowed if each of its
//	       needs is met by some possible list, and denied if any need is not met by one of them.
//	PERM-3 A write, or a change that a watch delivers, needs a list that the node has confirmed. That
//	       is none which was replaced before the node started, unless it has waited long for the
//	       driver, and none which all other nodes have replaced some seconds ago.
package access
