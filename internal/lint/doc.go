// Package lint has no code. Its tests hold the source tree to its rules:
//
//	TREE-1  Each package imports only what its role allows (deps_test.go).
//	TREE-2  Decisions are deterministic: no clocks, goroutines or global randomness
//	        (purity_test.go).
//	TREE-3  Files are small, names say what is inside, each package has a doc.go, and the header of
//	        an if statement does nothing unrelated to its condition (tidy_test.go).
//	TREE-4  Property tests have a fixed seed (seeds_test.go).
//
// They also check the exported names of released packages (api_test.go), and the links, paths and
// code excerpts of the documentation (docs_test.go).
//
// The rules have no exceptions: if one makes the code worse, change the rule.
package lint
