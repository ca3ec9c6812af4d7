// Package kvop defines the operations on keys. One table says, for each kind of operation, what it
// does to its key, which permissions and which feature level it requires, which arguments it takes,
// and what it is called on the wire, that is, in the client protocol (kv/kvpb). The client, the
// permission check, the node and the state machine all consult this table instead of keeping lists
// of their own.
//
// The numbers of the kinds are part of the log format (docs/internals/formats.md). Their order has
// no meaning.
//
// # Invariants
//
//	KVOP-1  Every operation kind of the wire interface has exactly one row in the table, and
//	        converting it to a Kind and back gives the same wire kind.
//	KVOP-2  The state machine validates the arguments of a logged operation with Op.Check, so Check
//	        affects the replicated state: it never accepts or rejects more without a new feature
//	        level.
package kvop
