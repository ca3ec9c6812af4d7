// Package holdfast is the root of the Holdfast module: a distributed key-value store with
// linearizable reads and writes on its own Raft, a deterministic simulator and a checker for
// linearizability. It holds no code. The program is cmd/holdfast, the Go client kv/client, the
// consensus core raft; ARCHITECTURE.md has the map.
package holdfast
