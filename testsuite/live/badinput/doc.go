// Package badinput tests that no request takes a node down. It has only tests.
//
// A seeded generator sends malformed, repeated and extreme input to a node in a process of its own:
// every RPC of the protobuf descriptors, etcd's API over gRPC and as JSON, raw bytes, Redis
// commands and HTTP requests. The node must not panic, its live heap must stay bounded, and it must
// still serve its data, also after a restart.
//
// The seed determines the input. Its timing, and so the order in which the node executes concurrent
// requests, differs between runs.
//
//	HOLDFAST_BADINPUT_SEEDS=1-100 go test -timeout 0 ./testsuite/live/badinput
//
// HOLDFAST_TESTS=long runs 10 seeds. Both also add the floods that transfer gigabytes.
package badinput
