package clidialog

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/embedded"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// Site is a cluster with the dialogs that know all of its data.
type Site struct {
	// Machine has the endpoints of the cluster, and the certificate of an operator.
	Machine   embedded.Machine
	Keys      *keydialog.Dialog
	Keyspaces map[string]*Keyspace
	// Disturb makes a fault hit soon. It may call interrupt. The function that it returns waits until
	// the cluster has recovered.
	Disturb func(interrupt func()) (await func(context.Context))
}

// Keyspace is a keyspace that the nodes serve.
type Keyspace struct {
	*etcddialog.Dialog
	settings
}

type settings struct {
	Quota       int64 `json:"quota"`
	RetentionMs int64 `json:"retention_ms"`
}

func (s *Site) names() []string { return slices.Sorted(maps.Keys(s.Keyspaces)) }

// Close ends the streams and the waiting calls of all dialogs.
func (s *Site) Close(ctx context.Context) {
	s.Keys.Close(ctx)
	for _, name := range s.names() {
		s.Keyspaces[name].Close(ctx)
	}
}

// Audit compares all data with the models.
func (s *Site) Audit(ctx context.Context) {
	s.Keys.Audit(ctx)
	for _, name := range s.names() {
		s.Keyspaces[name].Audit(ctx)
	}
}

// Dialog runs commands on a site, whose dialogs must have the same session.
type Dialog struct {
	*dialog.Session
	*Site
	// Dir is a directory on the real disk for the files.
	Dir string

	files int
	// backups has all backups that still exist, oldest first.
	backups []*backup
	// exported has snapshots that the commands have written.
	exported []*keyspaceFile
}

// Round runs each command about once, in a random order. It calls between after each.
func (d *Dialog) Round(ctx context.Context, between func(context.Context)) {
	d.Session.Round(ctx, []dialog.Step{
		{Method: "holdfast backup create", Weight: 3, Do: d.CreateBackup},
		{Weight: 1, Do: d.checkBackups},
		{Weight: 1, Do: d.restoreKeyspace},
		{Method: "holdfast export", Weight: 1, Do: d.export},
		{Method: "holdfast export --keyspace", Weight: 1, Do: d.exportKeyspace},
		{Method: "holdfast import", Weight: 3, Do: d.importKeys},
		{Method: "holdfast import --keyspace", Weight: 2, Do: d.importKeyspace},
		{Method: "holdfast keyspace set", Weight: 1, Do: d.configure},
		{Method: "holdfast keyspace list", Weight: 1, Do: func(ctx context.Context) { d.checkList(ctx, d.Site) }},
		{Method: "holdfast keyspace drop", Weight: 1, Do: func(ctx context.Context) { d.drop(ctx, d.anyKeyspace()) }},
	}, between)
}

func (d *Dialog) anyKeyspace() string { return dialog.Pick(d.Session, d.names()...) }

// command is a command line, and what the manual says about it.
type command struct {
	// name is the command without its arguments, for the evidence.
	name  string
	args  []string
	stdin []byte
	dialog.Demand
	// refusal, if it is not 0, is the exit code with which the command must fail without any effect.
	// mayRefuse lets it succeed too, and anyRefusal lets it have another code.
	refusal               int
	mayRefuse, anyRefusal bool
	// undisturbed keeps faults away from the command.
	undisturbed bool
	// interrupted is called after a fault has made the command fail. It reports whether the command
	// has had its whole effect all the same. Otherwise the command is repeated. It may be nil.
	interrupted func() (done bool)
}

func newCommand(name string, args ...string) *command {
	return &command{name: name, args: append(strings.Fields(name), args...)}
}

func (c *command) add(args ...string) { c.args = append(c.args, args...) }

// commandPatience is how long a command may take without faults. Some make many calls in a row.
const commandPatience = 20 * time.Second

// execute runs a command once.
func (d *Dialog) execute(ctx context.Context, site *Site, c *command) embedded.Result {
	site.Machine.BatchSize = dialog.Pick(d.Session, 0, 1, 2, 3, 7)
	result := site.Machine.Run(ctx, bytes.NewReader(c.stdin), c.args...)
	d.Logf("holdfast %q (batches of %d) exits with %d: %.200q", c.args, site.Machine.BatchSize, result.Code, result.Stderr)
	return result
}

// run runs a command, and checks its exit code. It reports whether the command has had its effect.
// The output is empty if a fault has kept the command from printing it.
func (d *Dialog) run(ctx context.Context, site *Site, c *command) (stdout string, ok bool) {
	if d.Ended() {
		return "", false
	}
	if c.refusal == 0 && !c.undisturbed && d.Condition.Rejects == dialog.NoGrowth && d.OneIn(4) {
		if result := d.runUnderFault(ctx, site, c); result.Code == embedded.OK {
			return result.Stdout, !d.Ended()
		}
		if c.interrupted != nil && c.interrupted() {
			return "", !d.Ended()
		}
	}
	began := time.Now()
	result := d.execute(ctx, site, c)
	outcome := dialog.Served
	if strings.Contains(result.Stderr, "nearly full") || strings.Contains(result.Stderr, "disk reserve") {
		outcome = dialog.NoSpace
	}
	isExpected := result.Code == c.refusal || c.mayRefuse
	if result.Code != embedded.OK {
		isExpected = result.Code == c.refusal || c.anyRefusal || outcome == dialog.NoSpace
	}
	switch err := d.Condition.Judge(&c.Demand, outcome, result.Code != embedded.OK); {
	case err != nil || !isExpected:
		d.Violate("command/exit", "holdfast %q exits with %d in place of %d (%v): %s", c.args, result.Code, c.refusal, err, result.Stderr)
	case result.Code != embedded.OK && result.Stderr+result.Stdout == "":
		d.Violate("command/exit", "holdfast %q exits with %d without saying why", c.args, result.Code)
	case time.Since(began) > commandPatience:
		d.Violate("command/slow", "holdfast %q has taken %v", c.args, time.Since(began))
	}
	d.Checked("holdfast " + c.name)
	return result.Stdout, result.Code == embedded.OK && !d.Ended()
}

// prepareToRead must be called before the models are asked what a command will read. A fault ends
// the waiting calls, which deletes their keys, so they end now or the command runs without a fault.
func (d *Dialog) prepareToRead(ctx context.Context, c *command) {
	c.undisturbed = d.OneIn(3)
	if !c.undisturbed {
		d.Close(ctx)
	}
}

// runUnderFault runs a command while it is interrupted, or while a node fails.
func (d *Dialog) runUnderFault(ctx context.Context, site *Site, c *command) embedded.Result {
	site.Close(ctx)
	running, interrupt := context.WithCancel(ctx)
	defer interrupt()
	await := site.Disturb(interrupt)
	result := d.execute(running, site, c)
	await(ctx)
	if result.Code != embedded.OK {
		d.Count("commands that a fault has stopped", 1)
		sleep.For(ctx, time.Second) // Its last requests are still on their way.
	}
	return result
}

// runJSON is like run for a command whose output it decodes. ok does not imply that there is any.
func (d *Dialog) runJSON(ctx context.Context, site *Site, c *command, into any) (printed, ok bool) {
	c.add("-o", "json")
	stdout, ok := d.run(ctx, site, c)
	if !ok || stdout == "" {
		return false, ok
	}
	if err := json.Unmarshal([]byte(stdout), into); err != nil {
		d.Violate("command/output", "holdfast %q has printed %q: %v", c.args, stdout, err)
	}
	return !d.Ended(), !d.Ended()
}

// expect requires that a command has printed what the model has.
func (d *Dialog) expect(c *command, got, want any) {
	if got, want := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); got != want {
		d.Violate("command/output", "holdfast %q has printed %.2000s, but the model has %.2000s", c.args, got, want)
	}
}

// newPath returns a path that no file has.
func (d *Dialog) newPath() string {
	d.files++
	return filepath.Join(d.Dir, fmt.Sprint("file-", d.files))
}

// must panics after an error of the real disk, which says nothing about the store.
func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("clidialog: %v", err))
	}
}

func readFile(path string) []byte {
	content, err := os.ReadFile(path)
	must(err)
	return content
}

// give passes a file to a command, by its name or through a pipe.
func (d *Dialog) give(c *command, content []byte) (piped bool) {
	if d.OneIn(3) {
		c.stdin = content
		c.add("-")
		return true
	}
	path := d.newPath()
	must(os.WriteFile(path, content, 0o600))
	c.add(path)
	return false
}
