// Package wire is the message format of Maelstrom: one JSON object per line, with a source, a
// destination and a body. It translates operations into request bodies, and reply bodies into
// results.
//
// # Invariants
//
//	WIRE-1  A Reader holds at most MaxLine bytes of a line, whatever its input.
//	WIRE-2  An error reply is definite only if the protocol defines its code as definite.
//	WIRE-3  Values are passed on as they were received, even if they are not integers. Only a reply
//	        of the wrong shape is a protocol error.
//	WIRE-4  The reply to a transaction repeats the kinds, keys and written values of its steps, in
//	        order. Any other reply is a protocol error.
package wire
