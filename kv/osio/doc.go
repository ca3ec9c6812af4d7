// Package osio is the shell between a Holdfast node and the operating system:
// the real clock, the event loop with its lanes, and files. It
// carries events in and effects out and decides nothing about the store.
//
// The event loop (Loop) is env.Host for production. It keeps the following invariants, and the ENV
// invariants of kv/env:
//
//	OSIO-1  ENV-1..3: the program, posted functions and Job.Done run on one
//	        goroutine, the one that called Run, one at a time. Host methods never block.
//	OSIO-2  A turn handles everything that was waiting when it began, then Tick if
//	        the timer is due, then calls Turn once, then the functions given to
//	        AtTurnEnd. An idle loop sleeps.
//	OSIO-3  A job that panics ends the process, because the state that it left behind is unknown.
//	        An owner that sets Loop.OnPanic must end the node itself.
//	OSIO-4  After Close returns, no job runs and no callback is made. Queued work is dropped, as in
//	        a crash (ENV-4).
package osio
