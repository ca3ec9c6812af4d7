package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/benchmarks/stores"
)

func main() {
	var err error
	if len(os.Args) > 1 && os.Args[1] == stores.ServeWord {
		err = stores.Serve(os.Args[2:])
	} else {
		ctx := untilSignal()
		err = run(ctx, os.Args[1:])
		if ctx.Err() != nil {
			err = errors.New("stopped before the end")
		}
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// untilSignal returns a context that ends at the first signal to stop. The second one ends the
// process at once, and the servers with it.
func untilSignal() context.Context {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
	signals = slices.DeleteFunc(signals, signal.Ignored) // as under nohup
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	context.AfterFunc(ctx, stop)
	return ctx
}

func run(ctx context.Context, args []string) (err error) {
	var names []string
	for _, s := range stores.All("") {
		names = append(names, s.Name)
	}
	o, err := measure.Parse(args, names, os.Stdout)
	if err != nil {
		return err
	}
	if o.Command == measure.Table {
		return printFiles(o.Files)
	}
	record := io.Discard
	if o.JSON != "" {
		file, err := os.Create(o.JSON)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		record = file
	}
	dir, remove, err := newDir(o.Dir)
	if err != nil {
		return err
	}
	defer remove()
	all := stores.All
	if o.Command == measure.Redis {
		server, err := stores.Find(ctx, dir, "redis-server", "redis-server")
		if err != nil {
			return err
		}
		all = func(program string) []measure.Store { return stores.ForRedisClients(program, server) }
	}
	if o.Command == measure.APIServer {
		if o.APIServer, err = stores.Find(ctx, dir, "kube-apiserver", "kubernetes-server=1.34"); err != nil {
			return err
		}
	}
	program := o.Holdfast
	if program == "" {
		program = filepath.Join(dir, "holdfast")
		if err := build(ctx, program); err != nil {
			return err
		}
	}
	var chosen []measure.Store
	for _, s := range append(all(program), stores.Baseline(o.Baseline)) {
		if slices.Contains(o.Stores, s.Name) {
			chosen = append(chosen, s)
		}
	}
	var results []measure.Result
	var unwritten error
	err = measure.Run(ctx, o, chosen, dir, os.Stderr, func(r measure.Result) {
		results = append(results, r)
		unwritten = errors.Join(unwritten, json.NewEncoder(record).Encode(r))
	})
	fmt.Print(measure.Tables(results))
	return errors.Join(err, unwritten, measure.Regressions(results))
}

// newDir creates a directory, and returns what removes it. A shell does that when its input ends,
// so also if this process is killed.
func newDir(parent string) (dir string, remove func(), err error) {
	if dir, err = filepath.Abs(parent); err != nil {
		return "", nil, err
	}
	if dir, err = os.MkdirTemp(dir, "holdfast-benchmarks-"); err != nil {
		return "", nil, err
	}
	remover := exec.Command("sh", "-c", `read -r _; until rm -rf "$0"; do sleep 0.1; done`, dir)
	remover.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is not for it
	input, err := remover.StdinPipe()
	if err == nil {
		err = remover.Start()
	}
	if err != nil {
		return "", nil, errors.Join(err, os.Remove(dir))
	}
	return dir, func() {
		_ = input.Close()
		_ = remover.Wait()
	}, nil
}

// build compiles the program of the enclosing checkout, with its own dependencies.
func build(ctx context.Context, program string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-C", "..", "-buildvcs=false", "-o", program, "./cmd/holdfast")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it ends its compilers
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building holdfast: %w; run this in the directory benchmarks, or give --holdfast PROGRAM\n%s", err, out)
	}
	return nil
}

func printFiles(files []string) error {
	var results []measure.Result
	for _, name := range files {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		more, err := measure.ReadResults(file)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		results = append(results, more...)
	}
	fmt.Print(measure.Tables(results))
	return nil
}
