// Package raft is a key-value service on hashicorp/raft, with that library's TCP transport, its
// BoltDB store and its default settings. The service knows nothing of the simulation that its
// tests run it in. BUG.md describes what they have found.
package raft
