// Package intake bounds the memory that incoming gRPC calls take before a service has their
// messages.
//
// gRPC alone does not. It buffers a flow-control window and a whole message for each stream, and
// acknowledges them on the connection at once. Its limits on streams and message sizes are the same
// for every method and client. And a small message with many empty elements decodes to more than a
// hundred times its size.
//
// So the package reads the HTTP/2 frame headers of each connection on their way to gRPC, and
// charges every call to the Budget of its method. It also walks over each message before it is
// decoded. Since it knows where the frames begin, it also gives the server control over single
// connections (Link), which gRPC does not.
//
// # Invariants
//
//	INTAKE-1  The open calls of a Budget are bounded, with their headers and their decoded
//	          requests. A call is open until its HTTP/2 stream is closed, even if its handler has
//	          returned.
//	INTAKE-2  The received bytes that handlers have not finished with are bounded. At the limit,
//	          large unary requests are rejected and the connections of streams are not read. If
//	          that lasts, the call that has made no progress for the longest time is ended.
//	INTAKE-3  Each connection has a small allowance beyond these bounds, so that no client can
//	          lock out the others.
//	INTAKE-4  A message is not decoded if it exceeds the size limit of its method, or if its
//	          elements would take too much memory. This covers every field, also those that are
//	          added later. A compressed message counts with its uncompressed size.
//	INTAKE-5  A rejected call or message never reaches its handler. The client is told so, and
//	          why.
//	INTAKE-6  A response counts as unsent until it is written or gRPC has dropped it, also if its
//	          call is canceled and the connection stays open.
package intake
