// Package target is what a live run needs of a store, so that any store can be attacked in the same
// way: processes that can be killed, paused and started again, a network between them that can be
// cut, and clients. live.Holdfast is the adapter of this store.
//
// Contract of an adapter, by number:
//
//	TARGET-1  An outcome is Failed only if the operation did not and will not take effect, and
//	          Unknown whenever it may have.
//	TARGET-2  Kill, Pause and Wipe return without error only if they took effect.
//	TARGET-3  All connections between nodes, and of clients to nodes, go through Net.
package target
