package keyops

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/client"
)

// deleteStep is the number of keys in one MultiPut: the default of core.Config.MaxItems.
const deleteStep = 1024

// Delete deletes any number of keys, not atomically. A key that is named twice counts once. It
// returns the results of the keys that are now absent, in order. The error describes the other
// keys (CLI-4). After a step with a failure, the remaining keys are not tried.
func Delete(ctx context.Context, cl *client.Client, conn *connect.Options, keys []string) ([]DeleteJSON, error) {
	var items []client.Item
	seen := map[string]bool{}
	for _, key := range keys {
		if !seen[key] {
			items = append(items, client.Item{Kind: client.KindDelete, Key: []byte(key)})
		}
		seen[key] = true
	}
	done := []DeleteJSON{}
	for step := range slices.Chunk(items, deleteStep) {
		results, err := cl.MultiPut(ctx, step)
		var failed []string
		for i, r := range results {
			if r.Err == nil {
				done = append(done, DeleteJSON{Key: step[i].Key, Found: r.Found})
			} else {
				failed = append(failed, Failure(conn, step[i].Key, r.Err))
			}
		}
		switch {
		case err == nil:
		case len(done) == 0:
			return done, conn.ExplainWrite(err, "delete "+plural.Of(len(items), "key"))
		default:
			return done, partlyDeleted(len(done), len(items), failed)
		}
	}
	return done, nil
}

func partlyDeleted(done, all int, failed []string) error {
	if untried := all - done - len(failed); untried > 0 {
		failed = append(failed, "the last "+plural.Of(untried, "key")+": not tried")
	}
	return exit.With(exit.Unknown, fmt.Errorf("only %d of %d deletes succeeded:\n  %s", done, all, strings.Join(failed, "\n  ")),
		"retrying the others is safe unless another client writes the same keys")
}

// Failure describes why the write to one of several keys failed, and whether it may have had an
// effect.
func Failure(conn *connect.Options, key []byte, err error) string {
	err = conn.Classify(err)
	effect := "not applied"
	if outcome.KindOf(err) == outcome.Unknown {
		effect = "outcome unknown"
	}
	return fmt.Sprintf("%s: %v (%s)", style.Line(key), err, effect)
}
