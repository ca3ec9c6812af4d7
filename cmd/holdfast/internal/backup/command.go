package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// commands holds what the subcommands of `holdfast backup` share.
type commands struct {
	streams *style.Streams
	format  *style.Format
}

// Command is `holdfast backup`. endpoints are the default addresses.
func Command(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := &commands{streams, format}
	c := &cobra.Command{
		Use:   "backup",
		Short: "Back up a cluster, and restore it",
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(s.createCommand(endpoints), s.restoreCommand(endpoints), s.listCommand())
	return c
}

// connection is how to reach the cluster.
type connection struct{ connect.Options }

// autoRate is the value of --rate that adapts to the load.
const autoRate = "auto"

type createOptions struct {
	connection
	full    bool
	rate    string
	keep    int
	metrics string
}

func (s *commands) createCommand(endpoints []string) *cobra.Command {
	var o createOptions
	c := &cobra.Command{
		Use:   "create DIR|FILE|-",
		Short: "Write a point-in-time backup of all keys and users",
		Long: "Write a point-in-time backup of all keys with their TTLs, of the keyspaces and of the users, while the cluster is in\n" +
			"use. In a directory, each backup is a new file, and is incremental: it has only the changes since the previous\n" +
			"backup. A file, a pipe or standard output (-) gets a full backup. A directory must exist, or its name must end with\n" +
			"a slash. Password hashes are included only with an operator's certificate. A keyspace that serves no clients because\n" +
			"it is being imported or restored is left out, and the command then exits with 1.",
		Example: "  holdfast backup create /var/backups/holdfast/\n" +
			"  holdfast backup create - | zstd > all.backup.zst",
		Args: exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error { return s.create(c.Context(), &o, args[0]) },
	}
	o.AddFlags(c, endpoints, connect.StallTimeout, connect.StallTimeoutHelp)
	f := c.Flags()
	f.BoolVar(&o.full, "full", false, "make a full backup even if an incremental backup is possible")
	f.StringVar(&o.rate, "rate", autoRate, "maximum bytes to read per second, such as 20MiB (auto = leave most of the cluster's capacity to clients, 0 = no limit)")
	f.IntVar(&o.keep, "keep", 0, "afterwards delete this cluster's old backups, except this many full backups and their incremental backups (0 = keep all)")
	f.StringVar(&o.metrics, "metrics-file", "", "on success write the time of the backup to this file, for node_exporter's textfile collector")
	config.Argument(f, "full")
	return c
}

func (s *commands) create(ctx context.Context, o *createOptions, place string) error {
	p := &pace{}
	if o.rate != autoRate {
		var err error
		if p.rate, err = style.ParseSize(o.rate); err != nil {
			return exit.Usagef("example: --rate 20MiB", "--rate: %w", err)
		}
		if p.rate == 0 {
			p = nil
		}
	}
	if o.keep < 0 {
		return exit.Usagef("use --keep 2 for the newest two full backups and their incremental backups", "--keep must not be negative, got %d", o.keep)
	}
	ctx, err := connect.WithTLS(ctx, o.TLSDir, o.TokenFile, false)
	if err != nil {
		return err
	}
	cl, err := o.Dial(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()
	w := &creation{take: snapshotter(cl, o), say: s.streams.Talk, live: s.streams.Live(), pace: p}
	began := time.Now()
	done, err := s.createIn(ctx, w, o, place)
	if err != nil && ctx.Err() != nil {
		return errors.New("the backup was interrupted, and is not complete")
	}
	if err != nil {
		return o.explain(err, "back up the cluster")
	}
	// A scheduled job must raise its alert, so this is no success, although the file is kept.
	if omitted := done.header.OmittedKeyspaces; len(omitted) > 0 {
		if err := s.report(&done, place); err != nil {
			return err
		}
		return exit.With(exit.Failure, fmt.Errorf("the backup was written, but without keyspace %s, whose import or restore has not finished", listNames(omitted)),
			"wait for that command, or repeat it if it was interrupted, or end it with `holdfast keyspace drop`; then make another backup")
	}
	if o.metrics != "" {
		if err := writeMetrics(o.metrics, &done, time.Since(began)); err != nil {
			return fmt.Errorf("the backup is complete, but --metrics-file cannot be written: %w", err)
		}
	}
	return s.report(&done, place)
}

// explain converts an error into a message for the user, with an exit code.
func (o *connection) explain(err error, what string) error {
	if errors.Is(err, client.ErrSnapshotGone) {
		return exit.With(exit.NotApplied, fmt.Errorf("cannot %s: %w", what, err), "safe to retry; "+outcome.ReachableHint)
	}
	if _, is := errors.AsType[*client.Error](err); is {
		return o.Explain(err, what)
	}
	return err
}

// clusterName returns the name of the cluster for display. It may be empty.
func (o *connection) clusterName(ctx context.Context) (name string) {
	if o.TLSDir != "" { // a user may not ask the nodes
		if credentials, err := secure.LoadClient(o.TLSDir, o.TokenFile); err == nil {
			return credentials.Identity().Cluster
		}
	}
	for _, r := range nodestatus.Query(ctx, o.Endpoints) {
		name = cmp.Or(name, r.Status.GetClusterName())
	}
	return name
}

// snapshotter returns a function that takes cluster snapshots.
func snapshotter(cl *client.Client, o *createOptions) func(context.Context) (snapshot, *backup.Header, error) {
	return func(ctx context.Context) (snapshot, *backup.Header, error) {
		name := o.clusterName(ctx)
		taking, cancel := context.WithTimeout(ctx, o.Timeout)
		defer cancel()
		s, err := cl.Snapshot(taking)
		if err != nil {
			return nil, nil, err
		}
		t := s.Table()
		h := &backup.Header{
			ID: backup.ID(rand.Uint64() | 1), Time: time.Now().UTC(), Cluster: backup.ID(t.ClusterId), ClusterName: name,
			Partitions: t.Partitions, Seed: backup.ID(t.Seed), KeyTags: t.KeyTags, TTLs: s.HasTTLs(),
		}
		var leaders []string
		for _, p := range s.Parts() {
			h.Parts = append(h.Parts, backup.Part{Partition: p.Partition, Index: p.Index, Newest: p.Newest})
			h.OmittedKeyspaces = append(h.OmittedKeyspaces, strings.Fields(p.OmittedKeyspaces)...)
			leaders = append(leaders, p.Address)
		}
		slices.Sort(h.OmittedKeyspaces)
		// The users are read after the keys, so that no restriction on these keys is missing.
		if h.Users, err = o.exportUsers(ctx, leaders); err != nil {
			return nil, nil, errors.Join(err, s.Close())
		}
		return s, h, nil
	}
}

// written is the output of `backup create`.
type written struct {
	File    string    `json:"file,omitempty"`
	ID      backup.ID `json:"id"`
	Parent  backup.ID `json:"parent,omitzero"`
	Time    time.Time `json:"time"`
	Cluster string    `json:"cluster_name,omitempty"`
	Full    bool      `json:"full"`
	Keys    uint64    `json:"keys"`
	Deleted uint64    `json:"deleted,omitempty"`
	Bytes   uint64    `json:"bytes"`
	Removed []string  `json:"removed,omitempty"`
	// ClusterID distinguishes clusters with the same name.
	ClusterID backup.ID `json:"cluster_id,omitzero"`
	// Lacks names what the backup does not record: "TTLs", "users", "passwords", "keyspaces", or
	// "keyspace" and a name.
	Lacks []string `json:"lacks,omitempty"`

	header *backup.Header
}

func writtenAs(r *result, file string) written {
	return written{
		File: file, ID: r.Header.ID, Parent: r.Header.Parent, Time: r.Header.Time, Cluster: r.Header.ClusterName, Full: r.Header.Full(),
		Keys: r.Totals.Keys, Deleted: r.Totals.Deleted, Bytes: r.Totals.Size(), ClusterID: r.Header.ClusterID(), Lacks: r.Header.Lacks(),
		header: r.Header,
	}
}

// createIn writes the backup to its destination.
func (s *commands) createIn(ctx context.Context, w *creation, o *createOptions, place string) (written, error) {
	if isStream(place) {
		return s.createInStream(ctx, w, place)
	}
	info, err := os.Stat(place)
	if err == nil && info.IsDir() || errors.Is(err, fs.ErrNotExist) && strings.HasSuffix(place, "/") {
		return s.createInDirectory(ctx, w, o, place)
	}
	if err := replaceable(place); err != nil {
		return written{}, err
	}
	locked := place + ".lock"
	l, err := lock(locked, place)
	if err != nil {
		return written{}, err
	}
	defer os.Remove(locked)
	defer l.Close()
	return save(ctx, w, place, func(time.Time) (string, error) { return place, nil })
}

// createInStream writes a backup to standard output, a pipe or an inherited file descriptor.
func (s *commands) createInStream(ctx context.Context, w *creation, place string) (done written, err error) {
	to, name := s.streams.Out, ""
	if !slices.Contains(stdoutNames, place) {
		// Opening a pipe waits for its reader.
		f, failed := exit.Interruptible(ctx, func() (*os.File, error) { return os.OpenFile(place, os.O_WRONLY|os.O_TRUNC, 0) })
		if failed != nil {
			return written{}, failed
		}
		defer func() { err = cmp.Or(err, f.Close()) }()
		to, name = f, place
	} else if s.streams.OutTerminal {
		return written{}, exit.Usagef("redirect it to a file or another program", "a backup cannot be shown on a terminal")
	}
	out := &stream{bufio.NewWriterSize(exit.InterruptibleWriter(ctx, to), backup.BufferSize)}
	r, err := w.write(ctx, out)
	if err == nil {
		err = out.Flush()
	}
	if err != nil {
		return written{}, err
	}
	return writtenAs(&r, name), nil
}

// stream is an output that cannot be rewound.
type stream struct{ *bufio.Writer }

// Restart implements output.
func (s *stream) Restart() error {
	return errors.New("a backup to standard output or a pipe cannot be restarted: discard what was written")
}

// save writes a backup to a temporary file next to its destination, and then renames it to the name
// that path returns.
func save(ctx context.Context, w *creation, beside string, path func(time.Time) (string, error)) (written, error) {
	f, err := backup.Create(files, beside)
	if err != nil {
		return written{}, err
	}
	r, err := w.write(ctx, f)
	if err != nil {
		f.Discard()
		return written{}, err
	}
	name, err := path(r.Header.Time)
	if err == nil {
		err = f.Commit(name)
	}
	if err != nil {
		f.Discard()
		return written{}, err
	}
	return writtenAs(&r, name), nil
}

func (s *commands) createInDirectory(ctx context.Context, w *creation, o *createOptions, dir string) (written, error) {
	if err := env.MakeDir(files, dir, 0o700); err != nil {
		return written{}, err
	}
	l, err := lock(files.PathJoin(dir, lockName), dir)
	if err != nil {
		return written{}, err
	}
	defer l.Close()
	d, err := backup.ReadDirectory(files, dir)
	if err != nil {
		return written{}, err
	}
	for path, err := range d.Bad {
		s.streams.Talk("ignoring %s: %v", path, err)
	}
	w.dir, w.full = d, o.full
	done, err := save(ctx, w, files.PathJoin(dir, backup.Unfinished), d.Free)
	if err != nil || o.keep == 0 {
		return done, err
	}
	if d, err = backup.ReadDirectory(files, dir); err == nil {
		done.Removed, err = d.Prune(done.header, o.keep)
	}
	if err != nil {
		return done, fmt.Errorf("%s is complete, but old backups cannot be deleted: %w", done.File, err)
	}
	for _, other := range d.Series() {
		if !other.Produced(done.ID) {
			s.streams.Talk("--keep does not delete the backups of another cluster: %s", describeSeries(other))
		}
	}
	return done, nil
}

// report prints what was written. Standard output may be the backup itself.
func (s *commands) report(w *written, place string) error {
	for _, name := range w.Removed {
		s.streams.Talk("deleted %s", name)
	}
	for _, what := range w.Lacks {
		if what == backup.LacksPasswords {
			s.streams.Talk("warning: the backup lacks the passwords of %s, which only an operator may read", listNames(w.header.Users.OmittedPasswords))
		} else if !strings.HasPrefix(what, backup.LacksKeyspace) {
			s.streams.Talk("warning: the backup lacks %s, which the version of the nodes does not report: upgrade all nodes", what)
		}
	}
	if slices.Contains(stdoutNames, place) {
		s.streams.Talk("%s", w.text())
		return nil
	}
	return s.streams.Result(*s.format, w.File+": "+w.text(), w.File, w)
}
