package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/serve"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
)

// firstLeader bounds the wait for the first leader.
const firstLeader = 10 * time.Second

type options struct {
	nodes int
	// partitions applies if partitionsGiven is set, or if the directory is new.
	partitions      int
	partitionsGiven bool
	port            int
	data            string
	ephemeral       bool
	secure          bool
	noShell         bool
	redis           string
	redisGiven      bool
	etcd            string
	etcdGiven       bool
	console         string
	page            Console
	timing          bool
	logLevel        string
	timeout         time.Duration
	deadAfter       time.Duration
	// electionTimeout has no flag. Tests raise it.
	electionTimeout time.Duration
}

// Command is `dev`.
func Command(streams *style.Streams, format *style.Format, page Console) *cobra.Command {
	o := options{page: page}
	c := &cobra.Command{
		Use:   "dev",
		Short: "Run a local cluster with an interactive shell, for development and failure testing",
		Long: "Run a cluster of separate nodes in one process, each with its own port on 127.0.0.1 and its own data directory, and\n" +
			"start a shell. It has additional commands to simulate failures (NODES, STOP, KILL, START, RESTART, SPLIT, HEAL) and to\n" +
			"move partitions (JOIN, DRAIN, UNDRAIN, REMOVE, PLACEMENT). Data is kept unless --ephemeral is set. Without a terminal,\n" +
			"commands are read from standard input.",
		Example: "  holdfast dev\n" +
			"  holdfast dev --nodes 5 --port 7101 --ephemeral\n" +
			"  holdfast dev --no-shell                          # serve until Ctrl-C\n" +
			"  printf 'PUT a 1\\nKILL LEADER\\nGET a\\n' | holdfast dev --ephemeral",
		Args:    exit.Args(0, 0),
		PreRunE: func(*cobra.Command, []string) error { return o.check() },
		RunE: func(c *cobra.Command, _ []string) error {
			o.partitionsGiven, o.redisGiven = config.Given(c.Flags(), "partitions"), config.Given(c.Flags(), serve.RedisFlag)
			o.etcdGiven = config.Given(c.Flags(), serve.EtcdFlag)
			return run(c.Context(), streams, *format, o)
		},
	}
	f := c.Flags()
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.partitions, "partitions", serve.DefaultPartitions, "number of partitions of a new cluster, 1 to 1024 (0 = unsharded)")
	f.IntVar(&o.port, "port", defaultPort, "port of the first node; the others follow")
	f.StringVar(&o.data, "data", "holdfast-data", "data directory")
	f.BoolVar(&o.ephemeral, "ephemeral", false, "use a temporary data directory that is removed at the end")
	f.BoolVar(&o.secure, "secure", false, "use TLS, with certificates that are created in the data directory")
	f.StringVar(&o.redis, serve.RedisFlag, defaultRedis, "address for Redis clients (empty = none); with --secure only if it is given, and on node 1")
	f.StringVar(&o.etcd, serve.EtcdFlag, defaultEtcd, "address for etcd clients, or NAME=ADDRESS to name their keyspace (empty = none); with --secure only if it is given, and on node 1")
	f.StringVar(&o.console, "console-listen", page.Listen, "loopback address of the web console (empty = none)")
	f.BoolVar(&o.noShell, "no-shell", false, "serve until SIGINT or SIGTERM, without a shell")
	f.BoolVar(&o.timing, "timing", false, "show the duration of each command, and the node that answered (always on a terminal)")
	f.StringVar(&o.logLevel, "log-level", "info", "level of dev.log: debug, info, warn or error")
	f.DurationVar(&o.deadAfter, "dead-after", 30*time.Second, serve.DeadAfterHelp)
	f.DurationVar(&o.timeout, "timeout", 5*time.Second, "timeout of a shell command")
	config.Argument(f, "ephemeral", "no-shell", "secure")
	return c
}

func (o *options) check() error {
	_, err := serve.Logger(io.Discard, "text", o.logLevel)
	if o.data == "" {
		err = exit.Usagef("the default is --data holdfast-data; --ephemeral needs none", "--data is empty")
	}
	if o.console != "" && loopback.CheckAddress(o.console) != nil {
		err = exit.Usagef("example: --console-listen 127.0.0.1:8080", "--console-listen must be a loopback address, got %s", o.console)
	}
	_, etcdErr := o.keyspaces()
	return cmp.Or(
		exit.CheckRange("--nodes", o.nodes, 1, maxNodes, "3 nodes tolerate the loss of one, 5 of two"),
		exit.CheckRange("--port", o.port, 1, 65536-o.nodes, fmt.Sprintf("the default is %d", defaultPort)),
		serve.CheckRedis(o.redis, o.secure, false, serve.LoopbackOnly), serve.CheckPartitions(o.partitions), serve.CheckDeadAfter(o.partitions, o.deadAfter), connect.CheckTimeout("--timeout", o.timeout), err, etcdErr,
	)
}

// keyspaces returns the keyspace to serve, if there is one.
func (o *options) keyspaces() ([]server.Keyspace, error) {
	if o.etcd == "" {
		return nil, nil
	}
	k, err := serve.ParseKeyspace(o.etcd, o.secure, false, "")
	k.Confirmed = true // dev has no --etcd-confirm
	return []server.Keyspace{k}, err
}

func run(ctx context.Context, streams *style.Streams, format style.Format, o options) (err error) {
	// If the output pipe is closed, the shell exits and then the nodes shut down. By default, Go
	// would terminate the program immediately.
	signal.Ignore(syscall.SIGPIPE)
	if o.ephemeral {
		if o.data, err = os.MkdirTemp("", "holdfast-dev-"); err != nil {
			return fmt.Errorf("cannot create a temporary directory: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(o.data)) }()
	}
	logPath := filepath.Join(o.data, "dev.log")
	if err := osio.MkdirAll(o.data, 0o755); err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot create the data directory: %w", err), "use another one with --data, or --ephemeral")
	}
	logFile, err := osio.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot write the log: %w", err), "use another directory with --data, or --ephemeral")
	}
	defer logFile.Close()
	logger, err := serve.Logger(logFile, "text", o.logLevel)
	if err != nil {
		return err
	}
	shape := Shape{Nodes: o.nodes, Partitions: o.partitions, AnyPartitions: !o.partitionsGiven, DeadAfter: o.deadAfter, Secure: o.secure}
	shape.ElectionTimeout = o.electionTimeout
	if o.redisGiven {
		shape.Redis = o.redis
	}
	if o.etcdGiven {
		shape.Etcd, _ = o.keyspaces() // it was checked
	}
	cluster, err := Start(o.data, shape, o.port, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()
	waitCtx, cancel := context.WithTimeout(ctx, firstLeader)
	defer cancel()
	if !cluster.AwaitLeader(waitCtx) && ctx.Err() == nil {
		streams.Talk("warning: some partitions have no leader after %v, see %s", firstLeader, logPath)
	}
	if ctx, err = connect.WithTLS(ctx, cluster.certs.operator(), "", false); err != nil {
		return err
	}
	var beside services
	defer beside.stop()
	if err := beside.start(ctx, cluster, &o); err != nil {
		return err
	}
	o.console, o.redis, o.etcd = beside.console, beside.redis, beside.etcd
	welcome(streams, cluster, o, logPath)
	if o.noShell {
		<-ctx.Done()
		return nil
	}
	conn := connect.Options{Endpoints: cluster.Endpoints(), Timeout: o.timeout, TLSDir: cluster.certs.operator()}
	cl, err := conn.Dial(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()
	session := &shell.Session{Streams: streams, Client: cl, Cluster: conn, Format: format, Timing: o.timing, Extra: cluster.commands()}
	return session.Run(ctx)
}

// redisArguments returns the arguments with which redis-cli connects to an address.
func redisArguments(address string) string {
	host, port, _ := net.SplitHostPort(address) // it was checked
	return fmt.Sprintf("-h %s -p %s", host, port)
}

// etcdArguments returns the arguments with which etcdctl connects to an address. tlsDir is empty
// unless the cluster is secure.
func etcdArguments(address, tlsDir string) string {
	switch {
	case tlsDir != "":
		return fmt.Sprintf(" --endpoints https://%s --cacert %[2]s/ca.crt --cert %[2]s/tls.crt --key %[2]s/tls.key", address, tlsDir)
	case address != defaultEtcd:
		return " --endpoints " + address
	}
	return ""
}

func welcome(streams *style.Streams, c *Cluster, o options, logPath string) {
	paint := streams.ErrPaint()
	endpoints := strings.Join(c.Endpoints(), ",")
	where := o.data
	if o.ephemeral {
		where = "temporary, removed at the end"
	}
	streams.Talk("%s %s at %s", paint.Bold("Holdfast is up:"), plural.Of(len(c.members), "node"), strings.ReplaceAll(endpoints, ",", ", "))
	streams.Talk("  cluster   %s", divided(c.mark.Partitions))
	streams.Talk("  data      %s (log: %s)", where, logPath)
	if o.console != "" {
		streams.Talk("  console   http://%s/", o.console)
	}
	export := ""
	if slices.ContainsFunc(c.Endpoints(), func(e string) bool { return !slices.Contains(DefaultEndpoints(), e) }) {
		export = "HOLDFAST_ENDPOINTS=" + endpoints + " "
	}
	plain, redisTLS := "-plaintext", ""
	if dir := c.certs.operator(); dir != "" {
		export += "HOLDFAST_TLS_DIR=" + dir + " "
		plain = fmt.Sprintf("-cacert %[1]s/ca.crt -cert %[1]s/tls.crt -key %[1]s/tls.key", dir)
		redisTLS = fmt.Sprintf(" --tls --cacert %[1]s/ca.crt --cert %[1]s/tls.crt --key %[1]s/tls.key", dir)
	}
	streams.Talk("Connect from another terminal:")
	streams.Talk("  %sholdfast put user1 john", export)
	streams.Talk("  grpcurl %s %s list", plain, c.Endpoints()[0])
	if o.redis != "" {
		streams.Talk("  redis-cli %s%s get user1", redisArguments(o.redis), redisTLS)
	}
	if o.etcd != "" {
		streams.Talk("Clients of etcd have keys of their own:")
		streams.Talk("  etcdctl%s put a 1", etcdArguments(o.etcd, c.certs.operator()))
	}
	if o.noShell {
		streams.Talk("Ctrl-C stops the cluster.")
		return
	}
	try := "PUT user1 john, LOCATE user1, KILL LEADER, GET user1, NODES"
	if c.Sharded() {
		try += ", JOIN, PLACEMENT"
	}
	streams.Talk("Try %s. HELP lists all commands, EXIT stops the cluster.", try)
}
