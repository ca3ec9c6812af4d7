package check

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// reportHead is the part of a report that does not depend on the checker.
type reportHead struct {
	title, summary string
	verdict        verdict.Verdict
	replay         []report.Replay
	// pictures are links from the report to the pictures.
	pictures []string
}

// draw writes the requested pictures and report. It tries the report even if the pictures fail.
func (f *flow) draw(ctx context.Context, r *result) error {
	o := f.options
	if r.report == nil {
		if o.report != "" {
			f.streams.Talk("note: no report was written, because the check did not finish")
		}
		return nil
	}
	var pictures []string
	var picturesErr, reportErr error
	if o.pictures != "" && len(r.verdict.Violations) > 0 {
		pictures, picturesErr = await(ctx, f.streams, phase{name: "drawing the pictures"}, func() ([]string, error) {
			return r.pictures(ctx, o.pictures)
		})
		for _, p := range pictures {
			f.streams.Talk("picture: %s", p)
		}
		if picturesErr != nil {
			picturesErr = fmt.Errorf("cannot write the pictures: %w", picturesErr)
		}
	}
	if o.report != "" {
		if reportErr = f.writeReport(ctx, r, pictures); reportErr != nil {
			reportErr = fmt.Errorf("cannot write the report: %w", reportErr)
		}
	}
	if picturesErr != nil && reportErr != nil {
		return fmt.Errorf("%w; %w", picturesErr, reportErr)
	}
	return cmp.Or(picturesErr, reportErr)
}

func (f *flow) writeReport(ctx context.Context, r *result, pictures []string) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	name := f.options.report
	head := &reportHead{title: "history from standard input", summary: r.summary, verdict: r.verdict, pictures: links(name, pictures)}
	if f.path != "-" {
		head.title = "history " + filepath.Base(f.path)
		head.replay = []report.Replay{{Command: replayCommand(f.path, f.options), Shows: "Repeats this check."}}
	}
	_, err := await(ctx, f.streams, phase{name: "writing the report"}, func() (struct{}, error) {
		return struct{}{}, writePage(ctx, name, func(w io.Writer) error { return r.report(w, head) })
	})
	if err == nil {
		f.streams.Talk("report: %s", name)
	}
	return err
}

// links returns the paths of the pictures relative to the report, so that the links survive if both
// are moved.
func links(reportPath string, pictures []string) (list []string) {
	dir, err := filepath.Abs(filepath.Dir(reportPath))
	if err != nil {
		return nil
	}
	for _, p := range pictures {
		if p, err = filepath.Abs(p); err == nil {
			p, err = filepath.Rel(dir, p)
		}
		if err != nil {
			return nil
		}
		list = append(list, filepath.ToSlash(p))
	}
	return list
}

// replayCommand returns the shell command that repeats a check.
func replayCommand(path string, o *historyOptions) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	words := append([]string{"holdfast", "check", "history", path}, o.arguments()...)
	for i, word := range words {
		words[i] = template.Quote(word)
	}
	return strings.Join(words, " ")
}

// writePictures writes a page for each of the first violations into dir, and returns the paths.
func writePictures(ctx context.Context, dir string, violations int, name func(i int) string, write func(w io.Writer, i int) error) ([]string, error) {
	if err := osio.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("cannot create the directory for the pictures: %w", err)
	}
	var paths []string
	for i := range min(violations, maxShown) {
		path := filepath.Join(dir, name(i)+".html")
		if err := writePage(ctx, path, func(w io.Writer) error { return write(w, i) }); err != nil {
			return paths, err
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// writePage renders a page in memory, and writes it to a file unless ctx has ended by then.
func writePage(ctx context.Context, name string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return osio.WriteFile(name, b.Bytes(), 0o644)
}

// data returns the report on a history with the given number of entries, which are operations or
// transactions.
func (head *reportHead) data(h *history.History, noun string, entries, keys int) *report.Data {
	facts := []report.Fact{{Name: noun, Value: fmt.Sprint(entries)}, {Name: "keys", Value: fmt.Sprint(keys)}}
	if h.Header.Source != "" {
		facts = append(facts, report.Fact{Name: "recorded by", Value: h.Header.Source})
	}
	if h.Header.Seed != 0 {
		facts = append(facts, report.Fact{Name: "seed", Value: fmt.Sprint(h.Header.Seed)})
	}
	for _, l := range h.Header.Labels {
		facts = append(facts, report.Fact{Name: l.Name, Value: l.Value})
	}
	return &report.Data{
		Title: head.title, Facts: facts, Verdict: head.verdict, Consistency: head.verdict.Consistency, Summary: head.summary,
		History: h, Pictures: head.pictures, Replay: head.replay,
	}
}
