package generated

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// InDiff returns the mutants whose lines the working tree has added or changed since a commit.
func InDiff(ctx context.Context, root, commit string, all []*Mutant) ([]*Mutant, error) {
	// The flags override the user's settings that change the format.
	diff, err := output(ctx, root, "git", "diff", "--unified=0", "--no-prefix", "--no-color", "--no-ext-diff", "--relative",
		"--find-renames", "--end-of-options", commit, "--", "*.go")
	if err != nil {
		return nil, err
	}
	untracked, err := output(ctx, root, "git", "ls-files", "--others", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, err
	}
	changed, newFiles := changedLines(string(diff)), strings.Split(string(untracked), "\n")
	return slices.DeleteFunc(slices.Clone(all), func(m *Mutant) bool {
		return !changed[line{m.File, m.Line}] && !slices.Contains(newFiles, m.File)
	}), nil
}

// line is a line of a file.
type line struct {
	file   string
	number int
}

// changedLines returns the lines that a unified diff without context adds.
func changedLines(diff string) map[line]bool {
	changed := make(map[line]bool)
	var next line
	for text := range strings.Lines(diff) {
		switch {
		case strings.HasPrefix(text, "+++ "):
			next.file = strings.TrimSpace(text[len("+++ "):])
		case strings.HasPrefix(text, "@@ "):
			_, added, _ := strings.Cut(text, "+")
			_, _ = fmt.Sscanf(added, "%d", &next.number) // git has written the number
		case strings.HasPrefix(text, "+"):
			changed[next] = true
			next.number++
		}
	}
	return changed
}
