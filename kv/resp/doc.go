// Package resp reads and writes the Redis protocol, RESP2 and RESP3. It knows no commands and opens
// no connections: Reader parses commands from a stream, the Append functions encode replies, and
// ReadReply parses replies as a client does.
//
// A command that exceeds one of these limits is read to its end, but not kept (TooLargeError):
//
//	Limits.Args      arguments of a command, with its name
//	Limits.Bytes     bytes of all its arguments, with argOverhead for each
//
// As in Redis, the stream is abandoned if it exceeds one of these limits (ProtocolError):
//
//	maxLine          16 KiB for a line, such as the length of an argument
//	maxArgs          1,048,576 arguments
//	maxArg           512 MiB for an argument
//
// # Invariants
//
//	RESP-1  Memory is allocated for the bytes that have arrived, not for those that a length
//	        announces. A command never takes more than twice Limits.Bytes and one buffer of
//	        maxLine.
//	RESP-2  After a TooLargeError or ErrNotAdmitted, the rejected command has been skipped and the
//	        next command can be read. After any other error the stream has ended.
//	RESP-3  The only inline commands are PING and QUIT. Any other plain line is a ProtocolError, so
//	        that a web page cannot send commands in the body of an HTTP request.
//	RESP-4  Arguments belong to the caller, and are not changed by later reads.
//	RESP-5  The text of an error cannot end its line early, so replies stay in step with commands.
package resp
