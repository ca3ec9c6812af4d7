// Package connect has the flags with which commands reach a cluster, and opens their connections: a
// kv/client for keys, and plain gRPC connections to single nodes for operator requests.
package connect
