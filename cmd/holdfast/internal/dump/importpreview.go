package dump

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// previewPairs is the number of pairs that `import --dry-run` shows.
const previewPairs = 10

// importPreview is the output of `import --dry-run`.
type importPreview struct {
	DryRun bool `json:"dry_run"`
	pairfile.Layout
	Keys     int           `json:"keys"`
	Expiring int           `json:"expiring"`
	LeftOut  int           `json:"left_out"`
	First    []previewPair `json:"first"`
}

type previewPair struct {
	Line  int        `json:"line"`
	Key   style.Blob `json:"key"`
	Value style.Blob `json:"value"`
	TTLMS int64      `json:"ttl_ms,omitempty"`
}

// previewImport checks the whole input and shows how it is understood. It needs no cluster.
func (s *commands) previewImport(ctx context.Context, source importSource, in io.Reader) error {
	var summary importSummary
	first := []previewPair{}
	for p, err := range source.pairs(ctx, in, &summary) {
		if err != nil {
			return source.failure(err, 0)
		}
		if len(first) < previewPairs {
			first = append(first, previewPair{Line: p.Line, Key: p.Key, Value: p.Value, TTLMS: p.TTL.Milliseconds()})
		}
	}
	summary.report(s.streams)
	preview := importPreview{DryRun: true, Layout: summary.layout, Keys: summary.keys, Expiring: summary.expiring, LeftOut: summary.leftOut(), First: first}
	return s.streams.Result(*s.format, preview.text(), preview.Keys, preview)
}

func (p *importPreview) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "format     %s\nencoding   %s\n", p.Format, p.Encoding)
	if p.Separator != "" {
		header := "none"
		if p.Header != nil {
			header = quoteStart([]byte(strings.Join(p.Header, p.Separator)))
		}
		fmt.Fprintf(&b, "separator  %q\nheader     %s\ncolumns    key in %d, value in %d\n", p.Separator, header, p.KeyColumn, p.ValueColumn)
	}
	if len(p.First) > 0 {
		b.WriteString("\n")
		_ = style.Table(&b, "LINE\tKEY\tVALUE\tTTL", func(row func(...any)) { // A strings.Builder does not fail.
			for _, pair := range p.First {
				ttl := "-"
				if pair.TTLMS > 0 {
					ttl = (time.Duration(pair.TTLMS) * time.Millisecond).String()
				}
				row(pair.Line, quoteStart(pair.Key), quoteStart(pair.Value), ttl)
			}
		})
	}
	fmt.Fprintf(&b, "\nwould import %s", plural.Of(p.Keys, "key"))
	if p.Expiring > 0 {
		fmt.Fprintf(&b, ", %d with a TTL", p.Expiring)
	}
	return b.String() + "; nothing was written"
}

// quoteStart quotes the beginning of a key or a value, so that spaces and line breaks are visible.
func quoteStart(text []byte) string {
	const mostCharacters = 60
	n := 0
	for at := range string(text) {
		n++
		if n > mostCharacters {
			return fmt.Sprintf("%s... (%s bytes)", style.Quote(string(text[:at])), style.Count(int64(len(text))))
		}
	}
	return style.Quote(string(text))
}
