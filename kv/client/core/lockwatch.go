package core

import "bytes"

// lockWatch follows a client's own key in the queue of a lock, and the key of the previous client
// if there is one. It depends only on the state that each command leaves behind.
type lockWatch struct {
	*Watcher
	own, previous []byte
	token         uint64
	// sawOwn and sawPrevious record which keys have appeared since the last EventReset.
	sawOwn, sawPrevious bool
	// previousGone is set once the previous client's key has been deleted. Until then,
	// previousVersion is the key's latest known version.
	previousGone    bool
	previousVersion uint64
}

// newLockWatch starts a watch. previous is nil for the holder of the lock.
func newLockWatch(own []byte, token uint64, previous []byte) *lockWatch {
	keys := [][]byte{own}
	if previous != nil {
		keys = append(keys, previous)
	}
	return &lockWatch{Watcher: NewWatcher(WatchSpec{Keys: keys, State: true}), own: own, token: token, previous: previous}
}

// update consumes the result of a watch operation. It returns ErrLockKeyLost if the client's own
// key was deleted or overwritten.
func (w *lockWatch) update(tag any, r *Result) error {
	if err := w.Done(tag, r); err != nil {
		return err
	}
	events, _ := w.Take()
	for i := range events {
		e := &events[i]
		own := bytes.Equal(e.Key, w.own)
		switch {
		case e.Kind == EventReset:
			w.sawOwn, w.sawPrevious = false, false
		case e.Kind == EventSynced && !w.sawOwn, own && (e.Kind == EventDelete || e.Version != w.token):
			return ErrLockKeyLost
		case e.Kind == EventSynced:
			w.previousGone = w.previousGone || w.previous != nil && !w.sawPrevious
		case own:
			w.sawOwn = true
		case e.Kind == EventDelete:
			w.previousGone = true
		case e.Kind == EventPut:
			w.sawPrevious, w.previousVersion = true, e.Version
		}
	}
	return nil
}
