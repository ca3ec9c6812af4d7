// Package shell is the interactive shell: it reads commands from a terminal or a pipe, one per
// line.
//
//	PUT user1 john       →  OK (version 12)
//	GET user1            →  Value found: john
//	DELETE user1         →  Deleted
//	SCAN user            →  lines of key, tab, value
//	BEGIN ... COMMIT     →  the commands in between, atomically
//
// Invariants:
//
//	SHELL-1  Results go to the output stream; the prompt, errors and timings to the error stream.
//	         Without a terminal there is no prompt, and no timing unless requested, so that the same
//	         input gives the same output. In JSON a command that fails prints
//	         {"error":...,"exit_code":...}.
//	SHELL-2  A command that fails does not end the shell. Without a terminal the exit code is that
//	         of the first command that failed. A key that does not exist is a result, not a
//	         failure.
//	SHELL-3  Every byte string can be written as one argument (Words).
//	SHELL-4  On a terminal Ctrl-C cancels the current command, not the shell. A second one, if the
//	         command has not ended yet, ends the program gracefully.
//	SHELL-5  Between BEGIN and COMMIT nothing is written. Without a terminal, COMMIT rejects a
//	         transaction in which a command failed, and one without a COMMIT is a failure.
//	SHELL-6  Outside a transaction, GET and TTL go to the replicas of their key in round-robin
//	         order, as linearizable follower reads.
package shell
