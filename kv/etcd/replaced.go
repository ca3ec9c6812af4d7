package etcd

import (
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/service"
)

// replacedPoll is how often a node without watches asks whether its other streams are outdated.
const replacedPoll = time.Second

var errReplaced = etcdError(codes.Unavailable, "the keyspace has been restored, imported or dropped: read it again")

// servedStreams ends the streams that have been served from earlier contents of a keyspace
// (GATE-11). A restore of etcd closes all connections, and clients such as Patroni only discard
// their caches then.
type servedStreams struct {
	mu sync.Mutex
	// began is the highest etcdpb.Reply.Began so far.
	began int64
	// first has the first revision that each stream has seen.
	first map[*service.Stream]int64
	// added is signaled when a stream has been added.
	added chan struct{}
}

// add notes that a stream has been served at a revision. The caller must remove it later.
func (s *servedStreams) add(stream *service.Stream, revision int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.first[stream]; known {
		return
	}
	s.first[stream] = revision
	if revision < s.began {
		stream.Cancel(errReplaced)
	}
	sleep.Wake(s.added)
}

func (s *servedStreams) remove(stream *service.Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.first, stream)
}

func (s *servedStreams) any() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.first) > 0
}

// endBefore ends the streams that were served before the current contents began.
func (s *servedStreams) endBefore(began int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if began <= s.began {
		return
	}
	s.began = began
	for stream, revision := range s.first {
		if revision < began {
			stream.Cancel(errReplaced)
		}
	}
}
