// Package holdfast is the root of the Holdfast module: a distributed key-value store with
// linearizable reads and writes on its own Raft, a deterministic simulator and a checker for
// linearizability. It holds no code. The program is cmd/holdfast, the Go client kv/client, the
// consensus core raft; ARCHITECTURE.md has the map.
//
// The tests of this directory hold the source tree to its rules:
//
//	TREE-1  Each package imports only what its role allows (deps_test.go).
//	TREE-2  Decisions are deterministic: no clocks, goroutines or global randomness
//	        (purity_test.go).
//	TREE-3  Files and functions are small, names say what is inside, each package has a doc.go
//	        (tidy_test.go).
//
// They also check the exported names of released packages (api_test.go), and the links, paths and
// code excerpts of the documentation (docs_test.go).
//
// The rules have no exceptions: if one makes the code worse, change the rule.
package holdfast
