// Package kvpb is the wire interface of a node for clients, operators and peers:
// the messages and gRPC services of kvpb.proto, and the Go code generated from it.
// The .proto file documents them. The only hand-written code derives the Reason
// of a rejection from the messages of older nodes.
//
// Contract, by number:
//
//	KVPB-1  The number of a field or of an enum value is never reused for
//	        something else.
//	KVPB-2  A field that is not set means what it meant before the field existed,
//	        so that nodes and clients of neighbouring versions understand each other.
//	KVPB-3  The generated files are committed, and are exactly what
//	        internal/tools/_protogen makes of the .proto files; .ci/run checks that.
package kvpb

//go:generate go run -modfile=../../tools.mod ../../internal/tools/_protogen
