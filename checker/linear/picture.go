package linear

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/anishathalye/porcupine"
)

// WriteVisualization draws each finding as a separate HTML page in a directory, which it creates if
// necessary, and returns the paths. A page shows the key's operations up to the one that cannot be
// explained, and the longest orders that the search found. Clients with several operations in
// flight take several rows. The order of the alternatives in a page is not fixed.
func (r *Result) WriteVisualization(dir string) ([]string, error) {
	return r.WriteVisualizationContext(context.Background(), dir)
}

// WriteVisualizationContext is like WriteVisualization, but stops when ctx ends. It then returns
// the paths of the finished pages, and an error that wraps the cause of ctx.
func (r *Result) WriteVisualizationContext(ctx context.Context, dir string) ([]string, error) {
	if len(r.Findings) == 0 {
		return nil, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("linear: cannot create the directory for the pictures: %w", err)
	}
	var paths []string
	for i := range r.Findings {
		f := &r.Findings[i]
		path := filepath.Join(dir, fmt.Sprintf("key-%03d-%s.html", i+1, fileName(f.Key)))
		if err := f.draw(ctx, path); err != nil {
			return paths, fmt.Errorf("linear: cannot draw key %s: %w", quote(f.Key), err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

func (f *Finding) draw(ctx context.Context, path string) error {
	p := prepare(f.drawn, f.horizon, newChecking(ctx, f.options).limits)
	if p == nil {
		return context.Cause(ctx)
	}
	model, info, err := p.explain(ctx, f.options)
	if err != nil {
		return err
	}
	return porcupine.VisualizePath(model, info, path)
}

// fileName turns a key into a short name that is valid on every file system.
func fileName(key string) string {
	const most = 40
	safe := func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' {
			return c
		}
		return '_'
	}
	return strings.Map(safe, key[:min(len(key), most)])
}
