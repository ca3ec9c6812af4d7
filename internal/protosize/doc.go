// Package protosize estimates the memory of a protobuf message before it is decoded. A limit on the
// encoded size is not enough, because an empty element of two bytes can decode to a hundred.
package protosize
