// Package bridge lets a gRPC server answer plain HTTP requests that arrive over HTTP/2. Proxies
// send them on the same connection as gRPC calls, and gRPC's transport rejects them.
//
// A Conn rewrites the frames of each plain request into those of a streaming call, and the frames
// of its response back. Register serves these calls with an http.Handler. Flow control, keepalive,
// stopping and the bounds of package intake therefore apply to both kinds of request.
//
// In such a call, the header fields travel as metadata, and each piece of a body is a message.
//
// # Invariants
//
//	BRIDGE-1  The header blocks of a connection pass unchanged until its first plain request. The
//	          DATA frames of gRPC calls always do.
//	BRIDGE-2  The windows of flow control do not drift, although the translation inserts bytes into
//	          requests and removes bytes from responses.
//	BRIDGE-3  A connection holds at most one frame and one header block in each direction, besides
//	          its read buffer and a few bytes for each open request.
//	BRIDGE-4  A response that was cut short does not look complete.
package bridge
