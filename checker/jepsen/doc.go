// Package jepsen converts histories from and to Jepsen's EDN, so that Knossos and Elle can check
// what Holdfast recorded, and the checkers here what Jepsen did.
//
// Read accepts histories of registers, and of Elle's transactions (list-append and rw-register), in
// the forms that docs/history-format.md lists. Values of the form [key value] (jepsen.independent)
// are split; a history without them has one key. Write produces a history of registers (Knossos),
// or transactions (Elle), where a single operation has one or two micro-operations.
//
// Contract, by number:
//
//	EDN-1  A written history demands no more than the original: if that is linearizable, so is it.
//	       A condition that EDN cannot express is left out, and Dropped counts it.
//	EDN-2  What Read returns is a valid history. Bad input gives an error that names the line,
//	       never a panic.
//	EDN-3  A process has one operation at a time, and none after an :info, as Jepsen demands. So
//	       processes are not the clients of the original.
//	EDN-4  Different values stay different: bytes that are not text, and text that looks like
//	       them, are written in hexadecimal; 1 and "1" are two values when read.
//	EDN-5  Input is read as a stream. Memory grows with the operations, not with the file, and the
//	       size of each operation is bounded.
package jepsen
