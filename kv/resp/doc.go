// Package resp reads and writes the Redis protocol, RESP2 and RESP3. It knows no commands and opens
// no connections: Reader takes commands from a stream, the Append functions make replies, and
// ReadReply reads these as a client does.
//
// Limits, beyond which a command is read to its end but not kept (TooLargeError):
//
//	Limits.Args      arguments of a command, with its name
//	Limits.Bytes     bytes of all its arguments, with argOverhead for each
//
// Limits beyond which the stream is given up (ProtocolError), as by Redis:
//
//	maxLine          16 KiB for a line, such as the length of an argument
//	maxArgs          1,048,576 arguments
//	maxArg           512 MiB for an argument
//
// Contract, by number:
//
//	RESP-1  Memory follows what has arrived, not what a length announces, and a command never takes
//	        more than twice Limits.Bytes and one buffer of maxLine.
//	RESP-2  After a TooLargeError or ErrNotAdmitted the next command can be read: the rejected
//	        command has been skipped. After any other error the stream has ended.
//	RESP-3  The only commands without lengths are PING and QUIT. Any other such line is a
//	        ProtocolError, so that no web page can send commands in the body of a request.
//	RESP-4  Arguments belong to the caller, and are not changed by later reads.
//	RESP-5  No error text can end its line early: replies stay in step with commands.
package resp
