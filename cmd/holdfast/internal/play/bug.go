package play

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
)

// Bug is the bug that is enabled in the program.
type Bug struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	// Source says where the bug was reported.
	Source string `json:"source"`
	// Partitions is set if the bug needs a sharded cluster to show.
	Partitions bool `json:"partitions"`
}

const listBugs = "`holdfast sim mutants --list` lists the bugs"

// find returns a planted bug that a search over seeds can find.
func find(id string) (*planted.Mutant, error) {
	all, err := planted.All()
	if err != nil {
		return nil, err
	}
	for i := range all {
		if m := &all[i]; strings.EqualFold(m.ID, id) {
			if !m.Simulated() {
				return nil, exit.Usagef("use another one, such as ELEC-01", "%s is found by %s, not by the simulation", m.ID, m.FoundBy())
			}
			return m, nil
		}
	}
	return nil, exit.Usagef(listBugs, "--bug: the bug %q is not known", id)
}

// plant builds this program with all planted bugs, and runs it with one of them enabled until ctx
// ends.
func (o *options) plant(ctx context.Context, streams *style.Streams) error {
	m, err := find(o.bug)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(o.root, "testsuite", "bugs", "planted")); err != nil {
		return exit.Usagef("run this in a clone of the repository, or set --root", "--bug requires the source tree: %w", err)
	}
	dir, err := os.MkdirTemp("", "holdfast-play-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "holdfast.exe") // the suffix matters on Windows only
	streams.Talk("starting the program with the bug %s: %s", m.ID, m.Title)
	streams.Talk("the first start compiles all bugs; later ones reuse the result")
	err = build(ctx, o.root, m, program)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot build the program with %s: %w", m.ID, err), "check that `go build ./cmd/holdfast` works")
	}
	return o.run(ctx, streams, program, m)
}

// build builds this program with all planted bugs, which must include m.
func build(ctx context.Context, root string, m *planted.Mutant, program string) error {
	all, err := planted.All()
	if err != nil {
		return err
	}
	b, err := planted.NewBuilder(root, all)
	if err != nil {
		return err
	}
	defer b.Close()
	if err := b.Check(m); err != nil {
		return err
	}
	return b.Build(ctx, "./cmd/holdfast", program)
}

// run runs the program with the bug. That program exits when its input is closed, which also
// happens if this program is killed.
func (o *options) run(ctx context.Context, streams *style.Streams, program string, m *planted.Mutant) error {
	cmd := exec.Command(program, "play", "--listen", o.listen, "--planted", m.ID)
	cmd.Env, cmd.Stdout, cmd.Stderr = planted.Environ(m), streams.Out, streams.Err
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { input.Close() })()
	if err := cmd.Start(); err != nil {
		return err
	}
	err = cmd.Wait()
	var ended *exec.ExitError
	if errors.As(err, &ended) && ended.ExitCode() > 0 {
		return exit.Quietly(ended.ExitCode()) // it has said why
	}
	return err
}
