// Package cli is the command line: the commands, their flags and their help. The packages beside it
// do the work.
//
// Invariants:
//
//	CLI-1  Mistakes on the command line or in the settings end with exit.Usage, before anything is
//	       sent.
//	CLI-2  Data goes to standard output in the form of --output, everything else to standard error.
//	CLI-3  Commands passed to Main are treated like the package's own: their flags are settings, and
//	       an error with a method ExitCode() int decides the exit code.
//	CLI-4  A command on several keys reports the outcome of each.
//	CLI-5  A command whose output could not be written fails. If the reader of the output has ended,
//	       as `head` does, it ends without a message.
package cli
