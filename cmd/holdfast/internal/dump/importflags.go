package dump

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// importFlags are the flags of `import` that describe its input.
type importFlags struct {
	set                                   *pflag.FlagSet
	escapes, separator, encoding, columns string
	keyspace                              string
	header, noHeader, trimSpaces, dryRun  bool
	replace, users                        bool
	skipLines                             int
	leaseTTL                              time.Duration
}

func addImportFlags(c *cobra.Command) *importFlags {
	set := c.Flags()
	f := &importFlags{set: set}
	set.BoolVar(&f.dryRun, "dry-run", false, "check the file and show how it is understood, without writing anything")
	set.StringVar(&f.encoding, "encoding", "utf-8", "encoding of a file without a byte-order mark, such as windows-1252; binary keeps the bytes of CSV as they are")
	set.StringVar(&f.separator, "separator", "", `character between the columns of CSV, '\t' for a tab (default: detect comma, semicolon or tab)`)
	set.BoolVar(&f.header, "header", false, "the first row of CSV names the columns (default: if they are called key and value)")
	set.BoolVar(&f.noHeader, "no-header", false, "the first row of CSV is a key and its value")
	set.StringVar(&f.columns, "columns", "", "the columns of CSV with the key and the value, by name or number, such as sku,price or 1,3")
	set.IntVar(&f.skipLines, "skip-lines", 0, "number of lines to ignore at the start of CSV, such as a title")
	set.BoolVar(&f.trimSpaces, "trim-spaces", false, "remove spaces around the fields of CSV (default: if the header and all rows have a space after the separator)")
	set.StringVar(&f.escapes, "escapes", "", "what a backslash between quotes means in CSV: redis (\\n, \\xff and others, as redis-cli writes it) or none")
	set.DurationVar(&f.leaseTTL, "lease-ttl", 0, "TTL for leased keys whose TTL is not in the file, as in dumps of etcd (default: leave them out)")
	set.StringVar(&f.keyspace, "keyspace", "", "load a snapshot or a dump of etcd into this keyspace of etcd's API, with its revisions and leases")
	set.BoolVar(&f.replace, "replace", false, "delete the keys and leases that the keyspace has now, and raise its revision")
	set.BoolVar(&f.users, "users", false, "also import the users, roles and passwords of a snapshot, as users of the keyspace")
	config.Argument(set, "keyspace", "replace", "users", "dry-run", "encoding", "separator", "header", "no-header", "columns", "skip-lines", "trim-spaces", "escapes", "lease-ttl")
	return f
}

// source validates the flags, and returns how to read the named file.
func (f *importFlags) source(name string) (s importSource, err error) {
	o := pairfile.Options{
		Escapes: pairfile.Escapes(f.escapes), SkipLines: f.skipLines,
		Header: f.choice("header", f.header), TrimSpaces: f.choice("trim-spaces", f.trimSpaces),
	}
	switch {
	case o.Escapes != pairfile.EscapesUnknown && o.Escapes != pairfile.EscapesNone && o.Escapes != pairfile.EscapesRedis:
		return s, exit.Usagef("use redis or none", "invalid --escapes %q", f.escapes)
	case f.header && f.noHeader:
		return s, exit.Usagef("use only one of them", "--header and --no-header contradict each other")
	case f.skipLines < 0:
		return s, exit.Usagef("example: --skip-lines 2", "--skip-lines must not be negative, got %d", f.skipLines)
	case f.set.Changed("lease-ttl") && (f.leaseTTL < time.Millisecond || f.leaseTTL > kvop.MaxTTL):
		return s, exit.Usagef("example: --lease-ttl 60s", "--lease-ttl must be between 1ms and %v, got %v", kvop.MaxTTL, f.leaseTTL)
	case f.replace && !f.set.Changed("keyspace"):
		return s, exit.Usagef("leave it out: ordinary keys are always replaced", "--replace requires --keyspace")
	case f.users && !f.set.Changed("keyspace"):
		return s, exit.Usagef("example: holdfast import --keyspace pg --users etcd.db", "--users requires --keyspace")
	case f.noHeader:
		o.Header = pairfile.No
	}
	if o.Encoding, err = textfile.ParseEncoding(f.encoding); err != nil {
		return s, exit.Usagef("examples: windows-1252, windows-1251, macintosh, shift_jis, gbk, utf-16le, binary", "--encoding: %w", err)
	}
	if f.set.Changed("separator") {
		if o.Separator, err = parseSeparator(f.separator); err != nil {
			return s, err
		}
	}
	if f.set.Changed("columns") {
		key, value, _ := strings.Cut(f.columns, ",")
		o.KeyColumn, o.ValueColumn = strings.TrimSpace(key), strings.TrimSpace(value)
		if o.KeyColumn == "" || o.ValueColumn == "" || strings.Contains(value, ",") {
			return s, exit.Usagef("example: --columns sku,price or --columns 1,3", "--columns must name two columns, got %q", f.columns)
		}
	}
	o.Records = f.set.Changed("keyspace")
	if o.Records {
		err = f.checkKeyspace()
	}
	return importSource{name: name, options: o, leaseTTL: f.leaseTTL, keyspace: f.keyspace, replace: f.replace, withUsers: f.users}, err
}

// checkKeyspace validates --keyspace, and rejects the flags that do not apply to it.
func (f *importFlags) checkKeyspace() error {
	if err := keyspace.CheckName(f.keyspace); err != nil {
		return exit.Usagef("example: --keyspace k8s", "--keyspace: %w", err)
	}
	for _, name := range []string{"separator", "header", "no-header", "columns", "skip-lines", "trim-spaces", "escapes", "ttl", "keep-ttl"} {
		if f.set.Changed(name) {
			return exit.Usagef("leave it out", "--%s does not apply to --keyspace, which loads etcd's data as it is", name)
		}
	}
	return nil
}

// choice converts a boolean flag whose default is inferred from the file.
func (f *importFlags) choice(name string, value bool) pairfile.Choice {
	switch {
	case !f.set.Changed(name):
		return pairfile.Infer
	case value:
		return pairfile.Yes
	}
	return pairfile.No
}

func parseSeparator(text string) (rune, error) {
	if text == `\t` || text == "tab" {
		return '\t', nil
	}
	r, size := utf8.DecodeRuneInString(text)
	if size != len(text) || r == utf8.RuneError || strings.ContainsRune("\"\r\n\x00", r) {
		return 0, exit.Usagef(`example: --separator ';', or '\t' for a tab`, "--separator must be one character, got %q", text)
	}
	return r, nil
}
