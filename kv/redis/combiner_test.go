package redis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// fakeTxns stands in for the store of a combiner. Each transaction takes 10 ms, and ends as commit
// says, given the names of its jobs.
type fakeTxns struct {
	combiner
	commit func(jobs string) error
	// current has the jobs of the running attempt, and log those of all transactions.
	current string
	log     []string

	running  sync.WaitGroup
	outcomes sync.Map
}

func newFakeTxns(t *testing.T, commit func(jobs string) error) *fakeTxns {
	// A transaction that neither reads nor writes needs no cluster.
	store, err := client.Dial(t.Context(), client.Config{Endpoints: []string{"node"}, Dialer: dialNowhere})
	require.NoError(t, err)
	t.Cleanup(func() { _ = store.Close() })
	f := &fakeTxns{commit: commit}
	f.slack, f.maxJobs, f.queues = time.Second, maxCombined, map[string]*jobQueue{}
	f.transact = func(ctx context.Context, attempt func(*client.Tx) error) error {
		f.current = ""
		err := store.Txn(ctx, attempt)
		f.log = append(f.log, f.current)
		time.Sleep(10 * time.Millisecond)
		if err != nil {
			return err
		}
		return f.commit(f.current)
	}
	return f
}

// submit starts a job for each name, in order. The job named L exceeds a limit.
func (f *fakeTxns) submit(names string, timeout time.Duration) {
	for _, name := range strings.Split(names, "") {
		j := &job{meter: &meter{}, run: func(*client.Tx) error {
			f.current += name
			if name == "L" {
				return jobError{errors.New("limit")}
			}
			return nil
		}}
		f.running.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			f.do(ctx, []byte("key"), j)
			f.outcomes.Store(name, j.err)
		})
		synctest.Wait()
	}
}

// failures waits for all jobs, and returns the errors of those that failed.
func (f *fakeTxns) failures() map[string]string {
	f.running.Wait()
	synctest.Wait()
	failed := map[string]string{}
	f.outcomes.Range(func(name, err any) bool {
		if err != nil {
			failed[name.(string)] = fmt.Sprint(err)
		}
		return true
	})
	return failed
}

// REDIS-11
func TestCombinedJobsDoNotShareTheirFailures(t *testing.T) {
	unknown := client.ErrOutcomeUnknown.Error()
	commit := func(jobs string) error {
		switch {
		case strings.Contains(jobs, "I"):
			return errors.New("invalid")
		case strings.Contains(jobs, "U"):
			return client.ErrOutcomeUnknown
		}
		return nil
	}
	for _, x := range []struct {
		jobs, txns string
		failed     map[string]string
	}{
		{"abcd", "a bcd", map[string]string{}},
		{"abLc", "a bL bc", map[string]string{"L": "limit"}},
		{"abIc", "a bIc b I c", map[string]string{"I": "invalid"}},
		{"abUc", "a bUc", map[string]string{"b": unknown, "U": unknown, "c": unknown}}, // never repeated
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeTxns(t, commit)
			f.submit(x.jobs, time.Minute)
			require.Equal(t, x.failed, f.failures(), x.jobs)
			require.Equal(t, x.txns, strings.Join(f.log, " "))
			require.Empty(t, f.queues)
		})
	}
}

func TestCombinedJobsKeepTheirOwnDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeTxns(t, func(string) error { return nil })
		f.submit("a", time.Minute)
		f.submit("b", time.Millisecond)
		f.submit("cd", time.Second)
		f.submit("e", time.Minute)
		require.Equal(t, map[string]string{"b": errNoTurn.Error()}, f.failures())
		require.Equal(t, []string{"a", "cd", "e"}, f.log)
	})
}
