package engine

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// followers decides which refusals are those of a follower, as opposed to those of a node that is
// starting or broken (RUNNER-6). It is safe for concurrent use.
type followers struct {
	mu sync.Mutex
	// presumed has the nodes that refused clients at the start, while another node served them.
	presumed map[int]bool
	// wordings has the refusals that those nodes gave before the first fault.
	wordings map[string]bool
	// served has the nodes that have ever answered a client themselves.
	served map[int]bool
	// several is set once two nodes were seen to serve side by side. A cluster like that has no
	// leader that could have made a node that once served into a follower.
	several bool
}

func newFollowers() *followers {
	return &followers{presumed: map[int]bool{}, wordings: map[string]bool{}, served: map[int]bool{}}
}

// particular matches a word with a digit, such as an address, an ID or a term.
var particular = regexp.MustCompile(`[\pL\d._:-]*\d[\pL\d._:-]*`)

// wordingOf returns the text of a refusal without its key and its particulars.
func wordingOf(refusal error, key string) string {
	return strings.Join(strings.Fields(particular.ReplaceAllString(strings.ReplaceAll(refusal.Error(), key, ""), "")), " ")
}

func (f *followers) presume(node int, wording string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.presumed[node] = true
	f.wordings[wording] = true
}

// noteService takes note that a node has answered a client. calm is set before the first fault.
func (f *followers) noteService(node int, calm bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.served[node] = true
	f.several = f.several || calm && len(f.served) > 1
}

func (f *followers) noteSeveral() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.several = true
}

// excuse takes note of a refusal, and reports whether a follower has given it.
func (f *followers) excuse(node int, wording string, calm bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if calm && f.presumed[node] && !f.served[node] {
		f.wordings[wording] = true
	}
	return f.wordings[wording] && !(f.several && f.served[node])
}

// any reports whether some node is presumed to be a follower.
func (f *followers) any() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.presumed) > 0
}

// countServers finds out whether several nodes serve after the faults. A deposed leader may serve
// for a moment, so they must do so in each of several rounds.
func (r *run) countServers(ctx context.Context) {
	for range steadyRounds {
		answered := make([]int, len(r.sessions))
		r.eachSession(ctx, r.Timeout, func(ctx context.Context, s *session) error {
			result, err := s.call(ctx, r.Workload.Probe())
			if err == nil {
				answered[s.number-1] = s.answeringNode(result)
			}
			return err
		})
		answered = slices.DeleteFunc(answered, func(node int) bool { return node == 0 })
		if len(answered) == 0 || slices.Min(answered) == slices.Max(answered) || !sleep.For(ctx, pollInterval) {
			return
		}
	}
	r.followers.noteSeveral()
}

// eachSessionButFollowers is like eachSession, but gives up on followers: once do has succeeded for
// one session, and all unfinished sessions have satisfied isFollower for the time grace. It returns
// those sessions, and no errors for them.
func (r *run) eachSessionButFollowers(ctx context.Context, limit, grace time.Duration, isFollower func(*session) bool,
	do func(context.Context, *session) error,
) (errs []error, followers []*session) {
	ctx, giveUp := context.WithCancel(ctx)
	var mu sync.Mutex
	unfinished, succeeded := slices.Clone(r.sessions), false
	onlyFollowersRemain := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return succeeded && !slices.ContainsFunc(unfinished, func(s *session) bool { return !isFollower(s) })
	}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for since := time.Now(); sleep.For(ctx, pollInterval); {
			if !onlyFollowersRemain() {
				since = time.Now()
			} else if time.Since(since) >= grace {
				mu.Lock()
				followers = slices.Clone(unfinished)
				mu.Unlock()
				giveUp()
			}
		}
	})
	errs = r.eachSession(ctx, limit, func(ctx context.Context, s *session) error {
		err := do(ctx, s)
		mu.Lock()
		defer mu.Unlock()
		unfinished = slices.DeleteFunc(unfinished, func(other *session) bool { return other == s })
		succeeded = succeeded || err == nil && !s.stranded
		return err
	})
	giveUp()
	watcher.Wait()
	// A session may have succeeded at the last moment.
	followers = slices.DeleteFunc(followers, func(s *session) bool { return errs[s.number-1] == nil })
	for _, s := range followers {
		errs[s.number-1] = nil
	}
	return errs, followers
}
