package maelstrom

import (
	"container/heap"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// maxQueued bounds the bytes that wait for one recipient, with letterCost added for each message.
const maxQueued, letterCost = 32 << 20, 128

// letter is a message on its way.
type letter struct {
	message
	due time.Time
	// replyTo is the mailbox of the process that sent a request to a service (MAEL-2).
	replyTo *mailbox
	// fromPeer is set if another node sent the message.
	fromPeer bool
}

func (l *letter) size() int { return len(l.Body) + letterCost }

// letters is a heap, ordered by the time of arrival and then by the order of sending.
type letters []*letter

func (h letters) Len() int      { return len(h) }
func (h letters) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *letters) Push(l any)   { *h = append(*h, l.(*letter)) }

func (h letters) Less(i, j int) bool {
	if !h[i].due.Equal(h[j].due) {
		return h[i].due.Before(h[j].due)
	}
	return h[i].ID < h[j].ID
}

func (h *letters) Pop() any {
	last := len(*h) - 1
	l := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return l
}

// mailbox is the queue of one process or service. Senders never wait, so a node that stops reading
// cannot stall the others.
type mailbox struct {
	mu    sync.Mutex
	queue letters
	// held has the letters from peers until admitted is set (MAEL-1).
	held     []*letter
	admitted bool
	// queued is the size of the letters in queue and held.
	queued  int
	closed  bool
	changed chan struct{}
}

func newMailbox() *mailbox { return &mailbox{changed: make(chan struct{}, 1)} }

// put queues a letter, and reports whether there was room. A closed mailbox discards all letters.
func (b *mailbox) put(l *letter) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queued+l.size() > maxQueued {
		return false
	}
	if b.closed {
		return true
	}
	b.queued += l.size()
	if l.fromPeer && !b.admitted {
		b.held = append(b.held, l)
	} else {
		heap.Push(&b.queue, l)
		b.wake()
	}
	return true
}

// admitPeers delivers the letters from peers, including those that have been held so far.
func (b *mailbox) admitPeers() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.held {
		heap.Push(&b.queue, l)
		b.wake()
	}
	b.held, b.admitted = nil, true
}

func (b *mailbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed, b.queue, b.held, b.queued = true, nil, nil, 0
	b.wake()
}

func (b *mailbox) wake() { sleep.Wake(b.changed) }

// take waits until a letter is due. It returns nil once the mailbox is closed. Only one goroutine
// may call it.
func (b *mailbox) take() *letter {
	for {
		var due <-chan time.Time
		b.mu.Lock()
		if b.closed {
			b.mu.Unlock()
			return nil
		}
		if len(b.queue) > 0 {
			wait := time.Until(b.queue[0].due)
			if wait <= 0 {
				l := heap.Pop(&b.queue).(*letter)
				b.queued -= l.size()
				b.mu.Unlock()
				return l
			}
			due = time.After(wait)
		}
		b.mu.Unlock()
		select {
		case <-due:
		case <-b.changed:
		}
	}
}
