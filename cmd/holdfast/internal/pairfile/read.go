package pairfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Pair is a key and its value in a file.
type Pair struct {
	Key, Value []byte
	// Line is the line on which the pair begins.
	Line int
	// Version is the key's version in Holdfast or its revision in etcd, or 0 if the file has none.
	Version uint64
	// TTL is the time that the key had left. It is 0 if the key does not expire, and also if the
	// key has a lease whose TTL is not in the file.
	TTL time.Duration
	// Lease is the system in which the key was attached to a lease, if any.
	Lease Lease
	// Record replaces all other fields but Line if Options.Records is set.
	Record *etcdpb.Record
}

// Lease is the origin of a key's lease.
type Lease uint8

// The origins of leases.
const (
	NoLease Lease = iota
	HoldfastLease
	EtcdLease
)

// Options resolve ambiguities. With the zero value, everything is inferred from the file.
type Options struct {
	// Encoding applies unless the file has a byte-order mark.
	Encoding textfile.Encoding
	// Records returns the leases, the keys and the revision of a dump of etcd as they are, in
	// Pair.Record. Any other file is then an ErrNotEtcd.
	Records bool

	// The remaining options apply to CSV only.

	// Escapes is the meaning of a backslash in a quoted field.
	Escapes Escapes
	// Separator divides the columns.
	Separator rune
	// Header says whether the first row names the columns.
	Header Choice
	// TrimSpaces says whether spaces around fields, outside of quotes, are removed.
	TrimSpaces Choice
	// KeyColumn and ValueColumn select two columns by name, or by number from 1. If they are set,
	// the other columns are ignored.
	KeyColumn, ValueColumn string
	// SkipLines is the number of lines to ignore at the start of the file.
	SkipLines int
}

// Choice is an option that is inferred from the file unless it is set.
type Choice uint8

// The choices.
const (
	Infer Choice = iota
	Yes
	No
)

// Escapes is the meaning of a backslash in a quoted field of CSV.
type Escapes string

// The meanings.
const (
	// EscapesUnknown makes a backslash in such a field an error.
	EscapesUnknown Escapes = ""
	// EscapesNone makes a backslash stand for itself, and "" for a quote, as in spreadsheets.
	EscapesNone Escapes = "none"
	// EscapesRedis interprets \n, \xff and the other escapes that redis-cli writes.
	EscapesRedis Escapes = "redis"
)

// Format is the kind of a file.
type Format string

// The formats.
const (
	FormatEmpty Format = "empty"
	FormatCSV   Format = "csv"
	FormatJSON  Format = "json"
	FormatEtcd  Format = "etcd"
)

// Layout describes how a file was understood.
type Layout struct {
	Format   Format            `json:"format"`
	Encoding textfile.Encoding `json:"encoding"`
	// Separator and the following fields are set for CSV. Columns are numbered from 1.
	Separator   string   `json:"separator,omitempty"`
	Header      []string `json:"header,omitempty"`
	KeyColumn   int      `json:"key_column,omitempty"`
	ValueColumn int      `json:"value_column,omitempty"`
	// Notes describe decisions that the user may not expect.
	Notes []string `json:"notes,omitempty"`
}

// maxNotes bounds Layout.Notes.
const maxNotes = 10

func (l *Layout) note(format string, args ...any) {
	if len(l.Notes) == maxNotes {
		return
	}
	if note := fmt.Sprintf(format, args...); !slices.Contains(l.Notes, note) {
		l.Notes = append(l.Notes, note)
	}
}

// AmbiguityError reports input whose meaning is in doubt (PAIRS-1). The pairs before it may have
// been misread too.
type AmbiguityError struct {
	Line    int
	Problem string
	// Fix names the options that resolve the ambiguity.
	Fix string
}

func (e *AmbiguityError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Problem) }

const (
	// maxPair bounds the bytes that one pair may take in a file. It leaves room for the largest
	// value with each byte escaped.
	maxPair = 16 << 20
	// sampleBytes is how much text is inspected to infer the format. It holds at least one row with
	// the largest key and value.
	sampleBytes = 5 << 20
	bufferBytes = 64 << 10
)

var errLarge = fmt.Errorf("a pair of more than %d MiB, or a quote or bracket that is never closed", maxPair>>20)

// Reader reads the pairs of a file in any of the known formats.
type Reader struct {
	// Layout is complete when Pairs has ended.
	Layout Layout

	in      io.Reader
	options Options
}

// NewReader returns a reader for a file.
func NewReader(in io.Reader, o Options) *Reader { return &Reader{in: in, options: o} }

// Pairs returns the pairs in the order of the file. It stops after an error, and can be used only
// once.
func (r *Reader) Pairs() iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		err := r.read(func(p Pair) error {
			if !yield(p, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(Pair{}, err)
		}
	}
}

// errStopped unwinds the parser when the consumer of Pairs stops early.
var errStopped = errors.New("stopped")

func (r *Reader) read(emit func(Pair) error) error {
	unpacked, err := textfile.Unpack(r.in, bufferBytes)
	if err != nil {
		return err
	}
	text, encoding := textfile.DecodeFrom(unpacked, r.options.Encoding, bufferBytes)
	r.Layout.Encoding = encoding
	sample, err := io.ReadAll(io.LimitReader(text, sampleBytes))
	if err != nil {
		return err
	}
	err = checkText(sample, encoding)
	if _, binary := errors.AsType[*AmbiguityError](err); binary && r.options.Records {
		return ErrNotEtcd
	}
	if err != nil {
		return err
	}
	all := io.MultiReader(bytes.NewReader(sample), text)
	if rest := leadingComments.ReplaceAll(sample, nil); len(rest) < len(sample) && len(rest) > 0 && isJSON(rest) {
		sample = rest
	}
	switch head := bytes.TrimSpace(sample); {
	case r.options.Records && (len(head) == 0 || !isJSON(head)):
		return ErrNotEtcd
	case len(head) == 0 && len(sample) < sampleBytes:
		r.Layout.Format = FormatEmpty
		return nil
	case len(head) == 0:
		return fmt.Errorf("the first %d MiB contain only white space", sampleBytes>>20)
	case isJSON(head):
		return readJSON(&commentFilter{r: all, layout: &r.Layout}, r.options.Records, &r.Layout, emit)
	}
	return readCSV(all, sample, r.options, &r.Layout, emit)
}

// otherFormats are files that are mistaken for CSV, by their first bytes.
var otherFormats = []struct{ magic, what string }{
	{"PK\x03\x04", "this is a workbook (.xlsx, .ods) or a zip archive: save the sheet as CSV, or unpack the archive; a snapshot of etcd needs --keyspace"},
	{"\xd0\xcf\x11\xe0", "this is an Excel workbook (.xls): save the sheet as CSV"},
	{"\x28\xb5\x2f\xfd", "this is compressed with zstd: unpack it with zstd -d"},
	{"\xfd7zXZ\x00", "this is compressed with xz: unpack it with xz -d"},
	{"\x00\x00\x00\x00\x00\x00\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00\xed\xda\x0c\xed", "this is a snapshot of etcd: import it with --keyspace NAME; for ordinary keys, " + useEtcdJSON},
	{`"ClusterID" : `, "this is the output of etcdctl with -w fields: " + useEtcdJSON},
}

const useEtcdJSON = "import the output of `etcdctl get --prefix \"\" -w json`"

// checkText rejects a file that is not text.
func checkText(sample []byte, e textfile.Encoding) error {
	if e == textfile.Binary {
		return nil
	}
	for _, f := range otherFormats {
		if bytes.HasPrefix(sample, []byte(f.magic)) {
			return errors.New(f.what)
		}
	}
	if at := bytes.IndexByte(sample[:min(len(sample), 4<<10)], 0); at >= 0 {
		return &AmbiguityError{
			Line: 1 + bytes.Count(sample[:at], []byte("\n")), Problem: "this is not text: it contains a NUL byte",
			Fix: "use --encoding utf-16le for UTF-16 without a byte-order mark, or --encoding binary for CSV with binary data; " +
				"backups are read by `holdfast backup restore`",
		}
	}
	return nil
}

// jsonStart matches the start of JSON, but not a CSV key that begins with a {tag}. It also matches
// objects as Python and JavaScript print them, which would otherwise be split at their comma.
var jsonStart = regexp.MustCompile(`^(\{\s*"|\[\s*[{\]"]|\{\s*'?(key|value)'?\s*:[^}\n]*,)`)

// isJSON distinguishes JSON from CSV.
func isJSON(head []byte) bool {
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return jsonStart.Match(head) || head[0] == '[' && json.Valid(line)
}
