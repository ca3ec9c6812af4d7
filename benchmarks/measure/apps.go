package measure

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// AppClient is a Client of a store that has what applications coordinate with.
type AppClient interface {
	Client
	Watcher
	// List reads the keys with a prefix atomically and in order, and returns their number.
	List(ctx context.Context, prefix string) (int, error)
	// Scan is like List, but reads the keys in the cheapest way, in any order.
	Scan(ctx context.Context, prefix string) (int, error)
	// Transfer reads two decimal numbers in a transaction, and moves 1 from one key to the other.
	Transfer(ctx context.Context, from, to string) error
	// PutWithTTL writes a key that expires after a whole number of seconds.
	PutWithTTL(ctx context.Context, key string, ttl time.Duration) error
	// Contender returns a new user of distributed locks. It lasts until ctx ends.
	Contender(ctx context.Context) (Contender, error)
}

// Contender waits for a distributed lock, and releases it as soon as it holds it.
type Contender func(ctx context.Context, name string) error

// app is a workload of a command in appsOf.
type app struct {
	// name is what --workloads calls the workload, and label is its row in the table.
	name, label string
	// figure is the name of the main value that run returns.
	figure string
	run    appFunc
}

type appFunc func(ctx context.Context, r *appRun) (map[string]float64, error)

// longestQueue is a workload that runs only if --workloads selects it. On a small machine, etcd
// times out or loses its leader with so many waiters.
const longestQueue = "waiters-10000"

// appsOf has the workloads of the commands that print a row for each workload.
var appsOf = map[string][]app{Apps: allApps, Kube: kubeApps, APIServer: apiServerApps}

// allApps are those of apps, in the order in which they run. Memory is measured before the large
// values are written, and the long queues come last because stores take time to clear them.
var allApps = []app{
	{"put", "puts", opsPerSecond, plain(put)},
	{"get", "gets", opsPerSecond, plain(get)},
	{"memory", "memory of a node under load, MB", memoryMB, memoryUnderLoad},
	{"list-1", "list 10 keys, sorted and consistent, 1 client", opsPerSecond, listing(1, AppClient.List)},
	{"list-32", "list 10 keys, sorted and consistent, 32 clients", opsPerSecond, listing(32, AppClient.List)},
	{"scan-1", "scan 10 keys in any order, 1 client", opsPerSecond, listing(1, AppClient.Scan)},
	{"scan-32", "scan 10 keys in any order, 32 clients", opsPerSecond, listing(32, AppClient.Scan)},
	{"list-puts", "puts of 64 clients while 4 clients list", opsPerSecond, putsWhileListing},
	{"watch-1", "put until 1 watcher has the event", opsPerSecond, fanOut(1)},
	{"watch-100", "put until 100 watchers have the event", opsPerSecond, fanOut(100)},
	{"lock-1", "lock and unlock, 1 client", opsPerSecond, locking(1)},
	{"lock-16", "one lock, 16 contenders", opsPerSecond, locking(16)},
	{"transfer-hot", "transfers between 10 accounts, 32 clients", opsPerSecond, transfers(32, 10)},
	{"transfer-1", "transfers between 10,000 accounts, 1 client", opsPerSecond, transfers(1, 10_000)},
	{"transfer-32", "transfers between 10,000 accounts, 32 clients", opsPerSecond, transfers(32, 10_000)},
	{"expiry", "delay of the latest of 50 expiries, ms", lateMillis, expiry},
	{"large", "puts of 64 KiB, 16 clients", opsPerSecond, largePuts},
	{"waiters-100", "one lock with 100 waiters, ms per waiter", waiterMillis, waiting(100)},
	{"waiters-1000", "one lock with 1,000 waiters, ms per waiter", waiterMillis, waiting(1000)},
	{longestQueue, "one lock with 10,000 waiters, ms per waiter", waiterMillis, waiting(10_000)},
}

// selects reports whether a word of --workloads selects the workload: its name does, and so does
// the part of its name before the hyphen.
func (a app) selects(word string) bool {
	return a.name == word || strings.HasPrefix(a.name, word+"-")
}

// app returns the workload that the result is of.
func (r Result) app() (app, bool) {
	i := slices.IndexFunc(appsOf[r.Measured], func(a app) bool { return a.name == r.Workload })
	if i < 0 {
		return app{}, false
	}
	return appsOf[r.Measured][i], true
}

// appWord validates a word of --workloads.
func (o *Options) appWord(word string) (string, error) {
	var names []string
	for _, a := range appsOf[o.Command] {
		if a.selects(word) {
			return word, nil
		}
		names = append(names, a.name)
	}
	return "", fmt.Errorf("%q is none of %s", word, strings.Join(names, ", "))
}

// appRun is the turn of one store.
type appRun struct {
	*cluster
	options Options
	// client is connected to all servers, as an application's client is.
	client AppClient
	// hasKeys and hasServices are set once the data of some workloads has been written.
	hasKeys, hasServices bool
	// kubeRun and apiServer are nil until a workload needs them.
	kubeRun   *kubeRun
	apiServer *apiServer
}

// apps measures the workloads that the options select, or all of them.
func apps(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	client, err := c.store.Open(ctx, c.nodes[0].Clients)
	if err != nil {
		return err
	}
	defer client.Close()
	r, ok := &appRun{cluster: c, options: o}, false
	if r.client, ok = client.(AppClient); !ok {
		return fmt.Errorf("%s has no lists, locks or transactions here", c.store.Name)
	}
	defer func() { r.apiServer.stop() }()
	for _, a := range appsOf[o.Command] {
		if len(o.Workloads) == 0 && a.name == longestQueue {
			continue
		}
		if len(o.Workloads) > 0 && !slices.ContainsFunc(o.Workloads, a.selects) {
			continue
		}
		values, err := a.run(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
		report(Result{Measured: o.Command, Workload: a.name, Keys: o.Keys[0], Clients: o.Clients[0], Values: values})
	}
	return nil
}

// appRows returns the table of a command in appsOf: a row for each workload, and columns for each
// store.
func appRows(results []Result) [][]string {
	stores := groupBy(results, Result.row)
	head := []string{"operations/s, unless stated"}
	for _, prefix := range []string{"", "server CPU µs, "} {
		for _, store := range stores {
			head = append(head, prefix+store.name)
		}
	}
	rows := [][]string{head}
	for _, workload := range groupBy(results, func(r Result) string { return r.Workload }) {
		a, _ := workload.results[0].app()
		references := referencesIn(workload.results)
		row := []string{a.label}
		for _, figure := range []string{a.figure, serverMicros} {
			c := column{value: figure, share: 0.5, ratio: true}
			for _, store := range stores {
				ofStore := slices.DeleteFunc(slices.Clone(workload.results), func(r Result) bool { return r.row() != store.name })
				row = append(row, c.cell(ofStore, references))
			}
		}
		rows = append(rows, row)
	}
	return rows
}
