// Command gate does the two parts of the gate's step `mutants` that run no planted bug. Its working
// directory is the root of the source tree.
//
//	gate compile         compiles each edited package with all planted bugs
//	gate changed BASE    prints the IDs of the bugs that differ from those of the source tree BASE
//
// A bug differs if a function that it edits, its file in the catalogue, or one of its kept plans
// does.
package main
