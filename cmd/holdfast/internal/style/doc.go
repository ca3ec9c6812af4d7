// Package style has the program's output: the streams, colours, tables, and how keys, values,
// counts and durations are written for people and for programs.
//
// Invariants:
//
//	STYLE-1  Data goes to Streams.Out, everything else to Streams.Err.
//	STYLE-2  Colours are used only on a terminal, and never when NO_COLOR is set
//	         (https://no-color.org) or TERM is dumb.
//	STYLE-3  Text that would break the line or control the terminal, and bytes that are not UTF-8,
//	         are quoted as in Go; all other text is shown as it is, in any script. A quoted text can
//	         be told from one that only looks like it. Raw output is exact, byte for byte.
//	STYLE-4  A command whose output could not be written fails. The stream keeps the error (Output),
//	         and the end of the program checks it once.
package style
