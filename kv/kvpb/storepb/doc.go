// Package storepb is the gRPC interface for applications that do not use the Go client: the Store
// service of holdfast.proto, and the Go code generated from it. The .proto file documents it, and
// imports nothing, so that users need to copy only that file. The contract of package kvpb applies
// here too.
package storepb
