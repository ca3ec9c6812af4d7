package shell

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Print prints the result of a command: a line of text, or a line of JSON.
func (s *Session) Print(text string, object any) error {
	if s.Format != style.JSON {
		s.Streams.Data("%s", text)
		return nil
	}
	data, err := style.Marshal(object)
	if err != nil {
		return err
	}
	s.Streams.Data("%s", data)
	return nil
}

func put(ctx context.Context, s *Session, args []string) error {
	w, err := s.Client.Do(ctx, client.Op{Kind: client.KindPut, Key: []byte(args[0]), Value: []byte(args[1]), TTL: s.expiry.TTL, KeepTTL: s.expiry.Keep})
	if err != nil {
		return s.Cluster.ExplainWrite(err, "put "+style.Bytes([]byte(args[0])))
	}
	s.answeredBy = w.Node
	return s.Print(fmt.Sprintf("OK (version %d)", w.Version), keyops.PutJSON{Key: style.Blob(args[0]), Version: w.Version})
}

func get(ctx context.Context, s *Session, args []string) error {
	r, err := s.Client.Get(ctx, []byte(args[0]), client.WithFollower())
	if err != nil {
		return s.Cluster.Explain(err, "get "+style.Bytes([]byte(args[0])))
	}
	s.answeredBy = r.Node
	return s.printGet(args[0], &r.ItemResult)
}

func locate(ctx context.Context, s *Session, args []string) error {
	l, err := keyops.Locate(ctx, &s.Cluster, []byte(args[0]))
	if err != nil {
		return err
	}
	return s.Print(l.Text(), l)
}

func (s *Session) printGet(key string, r *client.ItemResult) error {
	text := "Value not found"
	if r.Found {
		text = "Value found: " + style.Bytes(r.Value)
	}
	return s.Print(text, keyops.NewGetJSON([]byte(key), r))
}

func remove(ctx context.Context, s *Session, args []string) error {
	if len(args) > 1 {
		return removeMany(ctx, s, args)
	}
	e, err := s.Client.Delete(ctx, []byte(args[0]))
	if err != nil {
		return s.Cluster.ExplainWrite(err, "delete "+style.Bytes([]byte(args[0])))
	}
	s.answeredBy = e.Node
	text := "Value not found"
	if e.Found {
		text = "Deleted"
	}
	return s.Print(text, keyops.DeleteJSON{Key: style.Blob(args[0]), Found: e.Found})
}

func removeMany(ctx context.Context, s *Session, keys []string) error {
	done, err := keyops.Delete(ctx, s.Client, &s.Cluster, keys)
	if err != nil {
		return err
	}
	lines := make([]string, len(done))
	for i, d := range done {
		lines[i] = "Value not found: " + style.Line(d.Key)
		if d.Found {
			lines[i] = "Deleted " + style.Line(d.Key)
		}
	}
	return s.Print(strings.Join(lines, "\n"), done)
}

func compareAndSet(ctx context.Context, s *Session, args []string) error {
	op, err := conditionalPut(args[2:])
	if err != nil {
		return err
	}
	op.Key, op.Value, op.TTL, op.KeepTTL = []byte(args[0]), []byte(args[1]), s.expiry.TTL, s.expiry.Keep
	res, err := s.Client.Do(ctx, op)
	if err != nil {
		return s.Cluster.ExplainWrite(err, "compare-and-set "+style.Bytes([]byte(args[0])))
	}
	s.answeredBy = res.Node
	text := fmt.Sprintf("OK (version %d)", res.Version)
	if res.ConditionFailed {
		text = "Not changed: the key " + keyops.ActualState(&res.ItemResult)
	}
	return s.Print(text, keyops.NewSwapJSON(op.Key, &res))
}

func increment(ctx context.Context, s *Session, args []string) error {
	delta, err := keyops.ParseDelta(args[1:])
	if err != nil {
		return err
	}
	sum, err := keyops.Increment(ctx, s.Client, &s.Cluster, []byte(args[0]), delta, s.expiry)
	if err != nil {
		return err
	}
	return s.Print(strconv.FormatInt(sum.Value, 10), sum)
}

// conditionalPut returns the operation that the condition of a CAS selects, without key and value.
func conditionalPut(args []string) (client.Op, error) {
	kind := strings.ToUpper(args[0])
	switch {
	case kind == "ABSENT" && len(args) == 1:
		return client.Op{Kind: client.KindPutIfAbsent}, nil
	case kind == "VALUE" && len(args) == 2:
		return client.Op{Kind: client.KindCASValue, ExpectValue: []byte(args[1])}, nil
	case kind == "VERSION" && len(args) == 2:
		n, err := strconv.ParseUint(args[1], 10, 64)
		if err != nil || n == 0 {
			return client.Op{}, exit.Usagef("PUT and CAS print versions", "%q is not a version: versions are positive integers", args[1])
		}
		return client.Op{Kind: client.KindCASVersion, ExpectVersion: n}, nil
	}
	return client.Op{}, exit.Usagef("example: CAS user1 jane VALUE john", "the condition must be VERSION n, VALUE old or ABSENT")
}

// scanMost bounds what SCAN lists.
const scanMost = 100

func scan(ctx context.Context, s *Session, args []string) error {
	prefix := strings.Join(args, "")
	keyops.NotePattern(s.Streams, prefix)
	spec := client.ListSpec{Prefix: []byte(prefix), Limit: scanMost}
	res, err := s.Client.List(ctx, spec)
	if errors.Is(err, client.ErrAccessDenied) {
		res, err = plainScan(ctx, s.Client, spec)
	}
	if err != nil {
		return s.Cluster.Explain(err, "scan")
	}
	return s.printPairs(&res)
}

// plainScan replaces a List on nodes of older versions, which need permission for all keys to list
// any. The pairs are in no particular order.
func plainScan(ctx context.Context, c *client.Client, spec client.ListSpec) (res client.Result, err error) {
	for p, err := range c.Scan(ctx, spec.Prefix) {
		res.More = len(res.Pairs) == spec.Limit
		if res.More || err != nil {
			return res, err
		}
		res.Pairs = append(res.Pairs, p)
	}
	return res, nil
}

func (s *Session) printPairs(res *client.Result) error {
	pairs, more := []keyops.PairJSON{}, res.More
	for _, p := range res.Pairs {
		pairs = append(pairs, keyops.NewPairJSON(&p))
		if s.Format != style.JSON {
			s.Streams.Data("%s", keyops.Line(p.Key, p.Value, s.Streams.OutTerminal))
		}
	}
	switch {
	case s.Format == style.JSON:
		return s.Print("", struct {
			Pairs []keyops.PairJSON `json:"pairs"`
			More  bool              `json:"more"`
		}{pairs, more})
	case len(pairs) == 0:
		return s.Print("No keys", nil)
	case more:
		return s.Print(fmt.Sprintf("... first %d keys; `holdfast scan --limit 0` lists all", len(pairs)), nil)
	}
	return nil
}

// forever is the timeout of a command that runs until Ctrl-C.
const forever = 10 * 365 * 24 * time.Hour

func watch(ctx context.Context, s *Session, args []string) error {
	if !s.Streams.Interactive {
		return exit.Usagef("use `holdfast watch`", "WATCH runs until Ctrl-C, so it needs a terminal")
	}
	spec := client.WatchSpec{Prefix: []byte(strings.Join(args, ""))}
	keyops.NotePattern(s.Streams, string(spec.Prefix))
	printer := keyops.NewEventPrinter(s.Streams, s.Format, spec)
	for changes, err := range s.Client.Watch(ctx, spec) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return s.Cluster.Explain(err, "watch")
		}
		if err := printer.Print(changes.Events); err != nil {
			return err
		}
	}
	return nil
}

func status(ctx context.Context, s *Session, _ []string) error {
	nodes := nodestatus.Collect(ctx, s.Cluster.Endpoints)
	if s.Format == style.JSON {
		return s.Print("", nodes)
	}
	return nodestatus.PrintTable(s.Streams.Out, nodes)
}

func timing(_ context.Context, s *Session, args []string) error {
	switch strings.ToUpper(args[0]) {
	case "ON":
		s.Timing = true
	case "OFF":
		s.Timing = false
	default:
		return exit.Usagef("usage: TIMING ON | OFF", "%q is neither ON nor OFF", args[0])
	}
	return nil
}

func help(_ context.Context, s *Session, args []string) error {
	if len(args) == 1 {
		c := s.find(args[0])
		if c == nil {
			return s.unknown(args[0])
		}
		s.Streams.Data("%s: %s", c.usage(), c.Help)
		return nil
	}
	for _, c := range s.commands {
		if c.Hidden {
			continue
		}
		s.Streams.Data("  %-46s %s", c.signature(), c.Help)
	}
	s.Streams.Data("\nGET and TTL take turns among the replicas of their key, and are linearizable. Writes go to the leader.")
	s.Streams.Data("PUT, CAS and INCR remove the key's TTL, unless they end with --ttl 30s or --keep-ttl.")
	s.Streams.Data("Commands are case-insensitive. Quote arguments that contain spaces: PUT greeting 'hello world'.")
	s.Streams.Data(`Double quotes allow escapes: PUT key "two\nlines and a byte \xff".`)
	return nil
}

func leave(_ context.Context, s *Session, _ []string) error {
	s.over = true
	return nil
}
