package service

import "sync/atomic"

// problems is what the front ends and the node tell each other about their state.
type problems struct {
	overloaded, congested atomic.Bool
	// stall holds a string.
	stall atomic.Value
}

// NoteOverloaded records that a call has failed with ErrTooBusy. The node may not have seen it,
// because its own client sheds calls too.
func (p *problems) NoteOverloaded() { p.overloaded.Store(true) }

// TakeOverloaded reports whether NoteOverloaded was called since the last call.
func (p *problems) TakeOverloaded() bool { return p.overloaded.Swap(false) }

// NoteCongested records that a response was shed because its connection would deliver it too late.
func (p *problems) NoteCongested() { p.congested.Store(true) }

// TakeCongested reports whether NoteCongested was called since the last call.
func (p *problems) TakeCongested() bool { return p.congested.Swap(false) }

// SetStall records why the node is stalled, or "" if it is not.
func (p *problems) SetStall(why string) { p.stall.Store(why) }

// Stall returns the last argument of SetStall.
func (p *problems) Stall() string {
	why, _ := p.stall.Load().(string)
	return why
}
