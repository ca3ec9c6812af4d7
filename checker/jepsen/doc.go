// Package jepsen converts histories from and to Jepsen's EDN, so that Knossos and Elle can check
// what Holdfast recorded, and the checkers here what Jepsen, Maelstrom or Porcupine's tests did.
//
// Reading has two steps. Parse reads EDN, JSON or a log, and pairs invocations with completions.
// The resulting File converts to registers or transactions (History), or to the operations of an
// object model (Objects); Models says which of those fit. Read, ReadWith and ReadObjects do both
// steps. docs/test-your-system/history-format.md lists the accepted shapes.
//
// Write produces a history of registers (Knossos), or transactions (Elle), where a single operation
// has one or two micro-operations.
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
//	EDN-6  One operation precedes another only if the file proves it. Events without a :process are
//	       rejected if their pairing would change that order, and in a file without invocations all
//	       operations overlap.
//	EDN-7  A client's operation that the model lacks is an error. If it is known not to touch
//	       the data, or failed and belongs to no model, it is left out with a note instead.
//	EDN-8  Positions, notes and errors refer to the file's own :index or line.
package jepsen
