// Package envelope encodes and decodes the messages between nodes.
//
// A payload consists of a format version and a kind, one byte each, followed by the body. Numbers
// are unsigned varints, and strings are prefixed with their length. Decoding never panics, whatever
// the input (NODE-4 in kv/node). The format is part of the protocol between different versions of
// the program (docs/internals/formats.md).
package envelope
