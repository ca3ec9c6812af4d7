package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// threeLeaders is a store in memory whose shards have a leader each.
type threeLeaders struct{ *memory }

func (threeLeaders) Shards(context.Context) ([]Shard, error) {
	return []Shard{{Key(0), 1}, {Key(1), 2}, {Key(2), 3}}, nil
}

// Goal: MEAS-2, no server and no file is left, also if Run is interrupted. Method: servers that
// only write down their process ids.
func TestNothingIsLeft(t *testing.T) {
	for _, interrupted := range []bool{false, true} {
		pids, dir := t.TempDir(), t.TempDir()
		store := Store{
			Name: "idle",
			Command: func(n Node) []string {
				return []string{"sh", "-c", fmt.Sprintf("echo $$ >'%s/%d'; exec sleep 600", pids, n.ID)}
			},
			Open: func(context.Context, []string) (Client, error) {
				if started, err := os.ReadDir(pids); len(started) < servers {
					return nil, fmt.Errorf("%d servers have started: %w", len(started), err)
				}
				return threeLeaders{&memory{pairs: map[string][]byte{}}}, nil
			},
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		o := Options{Command: Compare, Rounds: 1, Clients: []int{2}, Keys: []int{10}, ValueSize: 10, Duration: 400 * time.Millisecond}
		results := 0
		err := Run(ctx, o, []Store{store}, dir, io.Discard, func(Result) {
			results++
			if interrupted {
				cancel()
			}
		})
		if results == 0 || errors.Is(err, context.Canceled) != interrupted || err != nil && !interrupted {
			t.Fatalf("interrupted: %v; %d results, %v", interrupted, results, err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%v is left (%v)", left, err)
		}
		for id := 1; id <= servers; id++ {
			text, err := os.ReadFile(filepath.Join(pids, strconv.Itoa(id)))
			if err != nil {
				t.Fatal(err)
			}
			pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
			if err != nil {
				t.Fatal(err)
			}
			if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
				t.Errorf("server %d still runs (%v)", id, err)
			}
		}
	}
}
