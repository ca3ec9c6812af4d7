package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// eachSessionButFollowers is like eachSession, but gives up on followers: once do has succeeded for
// one session, and the nodes of all unfinished sessions have only refused them for the time grace.
// It returns those sessions, and no errors for them.
func (r *run) eachSessionButFollowers(ctx context.Context, limit, grace time.Duration, do func(context.Context, *session) error) (errs []error, followers []*session) {
	ctx, giveUp := context.WithCancel(ctx)
	var mu sync.Mutex
	unfinished, succeeded := slices.Clone(r.sessions), false
	onlyFollowersRemain := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return succeeded && !slices.ContainsFunc(unfinished, func(s *session) bool { return !s.refusing.Load() })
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
