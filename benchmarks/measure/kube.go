package measure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// KubeClient is an AppClient that makes the requests with which Kubernetes uses etcd.
type KubeClient interface {
	AppClient
	Range(ctx context.Context, r KubeRange) (KubePage, error)
	// Update replaces a key in a transaction that first compares its revision.
	Update(ctx context.Context, key string, value []byte) error
	// Renewer grants a lease, and returns the function that renews it once.
	Renewer(ctx context.Context) (func(context.Context) error, error)
	// CreateWatch creates a watch, and cancels it as soon as the server has confirmed it.
	CreateWatch(ctx context.Context, key string) error
}

// KubeRange asks for the keys with a prefix. The other fields are optional.
type KubeRange struct {
	Prefix, From        string
	Limit, Revision     int64
	KeysOnly, CountOnly bool
}

// KubePage describes the response to a KubeRange.
type KubePage struct {
	// Count includes the keys beyond the limit, and Keys does not.
	Count, Keys int
	LastKey     string
	Revision    int64
}

const (
	objectPrefix = "/registry/pods/"
	// A namespace has namespaceObjects, and Kubernetes lists in pages of pageObjects.
	namespaceObjects, pageObjects = 20, 500
)

// kubeApps are the workloads of the command kube. The updates come before the lists, so that the
// objects are neither in the order of their keys on disk, nor all unchanged at the old revision.
var kubeApps = []app{
	{"get-1", "get, 1 client", opsPerSecond, withObjects(getObjects(1))},
	{"get-64", "get, 64 clients", opsPerSecond, withObjects(getObjects(64))},
	{"update-1", "guarded update, 1 client", opsPerSecond, withObjects(updateObjects(1))},
	{"update-64", "guarded update, 64 clients", opsPerSecond, withObjects(updateObjects(64))},
	{"namespace", "list a namespace of 20, 16 clients", opsPerSecond, withObjects(listNamespaces)},
	{"count", "count all objects", opsPerSecond, withObjects(readAll(KubeRange{CountOnly: true}))},
	{"first", "the first page of 500", opsPerSecond, withObjects(readAll(KubeRange{Limit: pageObjects}))},
	{"keys", "all keys without values", opsPerSecond, withObjects(readAll(KubeRange{KeysOnly: true}))},
	{"whole", "all objects in one response", opsPerSecond, withObjects(readAll(KubeRange{}))},
	{"pages", "all objects in pages of 500", opsPerSecond, withObjects(listInPages(false))},
	{"old", "the same at an old revision", opsPerSecond, withObjects(listInPages(true))},
	{"mixed", "updates of 16 clients while 2 list in pages", opsPerSecond, withObjects(updatesWhileListing)},
	{"watch-1", "put until 1 watcher has the event", opsPerSecond, fanOut(1)},
	{"watch-100", "put until 100 watchers have the event", opsPerSecond, fanOut(100)},
	{"watch-create", "create and cancel a watch", opsPerSecond, withObjects(createWatches)},
	{"renew", "lease renewals, 64 clients", opsPerSecond, withObjects(renewLeases)},
	{"memory", "peak memory of a node, MB", memoryMB, withObjects(peakMemory)},
	{"disk", "disk space of a node, MB", diskMB, withObjects(diskSpace)},
	{"restart", "restart, ms", startMillis, withObjects(restartTime)},
}

// kubeRun is the turn of one store, once it has the objects.
type kubeRun struct {
	*appRun
	kube    KubeClient
	objects int
	// filled is the revision at which all objects had been written.
	filled int64
}

type kubeFunc func(ctx context.Context, r *kubeRun) (map[string]float64, error)

func namespaceKey(namespace int) string { return fmt.Sprintf("%sns%07d/", objectPrefix, namespace) }

func objectKey(i int) string {
	return fmt.Sprint(namespaceKey(i/namespaceObjects), "pod", i%namespaceObjects)
}

// withObjects writes the objects before the first workload that needs them.
func withObjects(run kubeFunc) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		if r.kubeRun == nil {
			client, ok := r.client.(KubeClient)
			if !ok {
				return nil, fmt.Errorf("%s does not serve etcd's API", r.store.Name)
			}
			r.kubeRun = &kubeRun{appRun: r, kube: client, objects: r.options.Keys[0]}
			if err := r.kubeRun.fill(ctx); err != nil {
				return nil, err
			}
		}
		return run(ctx, r.kubeRun)
	}
}

// fill writes the objects in a random order.
func (r *kubeRun) fill(ctx context.Context) error {
	order := rand.Perm(r.objects)
	key := func(i int) string { return objectKey(order[i]) }
	if err := fillWith(ctx, []Client{r.kube}, 0, r.objects, r.options.ValueSize, key); err != nil {
		return err
	}
	page, err := r.kube.Range(ctx, KubeRange{Prefix: namespaceKey(0), CountOnly: true})
	if err != nil {
		return err
	}
	r.filled = page.Revision
	return r.rest(ctx, longRest)
}

func getObjects(clients int) kubeFunc {
	return func(ctx context.Context, r *kubeRun) (map[string]float64, error) {
		return r.repeat(ctx, clients, func(ctx context.Context, _ int) error {
			value, err := r.kube.Get(ctx, objectKey(rand.IntN(r.objects)))
			if err == nil && len(value) != r.options.ValueSize {
				return fmt.Errorf("an object has %d bytes instead of %d", len(value), r.options.ValueSize)
			}
			return err
		})
	}
}

func updateObjects(clients int) kubeFunc {
	return func(ctx context.Context, r *kubeRun) (map[string]float64, error) {
		return r.repeat(ctx, clients, func(ctx context.Context, _ int) error {
			value := make([]byte, r.options.ValueSize)
			_, _ = newValues().Read(value)
			return r.kube.Update(ctx, objectKey(rand.IntN(r.objects)), value)
		})
	}
}

// read reads a range that must have count keys.
func (r *kubeRun) read(ctx context.Context, req KubeRange, count int) (KubePage, error) {
	page, err := r.kube.Range(ctx, req)
	want := count
	if req.CountOnly {
		want = 0
	} else if req.Limit > 0 {
		want = min(count, int(req.Limit))
	}
	if err == nil && (page.Count != count || page.Keys != want) {
		return page, fmt.Errorf("a range has %d of %d keys instead of %d of %d", page.Keys, page.Count, want, count)
	}
	return page, err
}

func listNamespaces(ctx context.Context, r *kubeRun) (map[string]float64, error) {
	return r.repeat(ctx, 16, func(ctx context.Context, _ int) error {
		namespace := rand.IntN(r.objects) / namespaceObjects
		_, err := r.read(ctx, KubeRange{Prefix: namespaceKey(namespace)}, min(namespaceObjects, r.objects-namespace*namespaceObjects))
		return err
	})
}

func readAll(req KubeRange) kubeFunc {
	req.Prefix = objectPrefix
	return func(ctx context.Context, r *kubeRun) (map[string]float64, error) {
		return r.oneByOne(ctx, func(ctx context.Context) error {
			_, err := r.read(ctx, req, r.objects)
			return err
		})
	}
}

// list reads all objects in pages, at a revision or at the current one, until stopped is set.
func (r *kubeRun) list(ctx context.Context, revision int64, stopped *atomic.Bool) error {
	req := KubeRange{Prefix: objectPrefix, Limit: pageObjects, Revision: revision}
	for left := r.objects; left > 0 && !stopped.Load(); left -= pageObjects {
		page, err := r.read(ctx, req, left)
		if err != nil {
			return err
		}
		req.From = page.LastKey + "\x00"
		if req.Revision == 0 {
			req.Revision = page.Revision
		}
	}
	return nil
}

func listInPages(old bool) kubeFunc {
	return func(ctx context.Context, r *kubeRun) (map[string]float64, error) {
		var revision int64
		if old {
			revision = r.filled
		}
		return r.oneByOne(ctx, func(ctx context.Context) error { return r.list(ctx, revision, new(atomic.Bool)) })
	}
}

func updatesWhileListing(ctx context.Context, r *kubeRun) (map[string]float64, error) {
	var done atomic.Bool
	listed := make(chan error, 1)
	go func() {
		listed <- each(ctx, []Client{r.kube}, 2, func(ctx context.Context, _ int, _ Client) (err error) {
			for err == nil && !done.Load() {
				err = r.list(ctx, 0, &done)
			}
			return err
		})
	}()
	values, err := updateObjects(16)(ctx, r)
	done.Store(true)
	return values, errors.Join(err, <-listed)
}

func createWatches(ctx context.Context, r *kubeRun) (map[string]float64, error) {
	const key = "/idle"
	// Without another watch, the client would open a new stream each time.
	ctx, stop := watching(ctx, []Client{r.kube}, [][]string{{key}}, func(string) {})
	defer stop()
	return r.repeat(ctx, 1, func(ctx context.Context, _ int) error { return r.kube.CreateWatch(ctx, key) })
}

func renewLeases(ctx context.Context, r *kubeRun) (map[string]float64, error) {
	renewers := make([]func(context.Context) error, 64)
	for i := range renewers {
		var err error
		if renewers[i], err = r.kube.Renewer(ctx); err != nil {
			return nil, err
		}
	}
	return r.repeat(ctx, len(renewers), func(ctx context.Context, worker int) error { return renewers[worker](ctx) })
}

func peakMemory(_ context.Context, r *kubeRun) (map[string]float64, error) {
	return map[string]float64{memoryMB: peakResidentMB(r.running)}, nil
}

func diskSpace(_ context.Context, r *kubeRun) (map[string]float64, error) {
	return map[string]float64{diskMB: storedMB(r.nodes)}, nil
}

func restartTime(ctx context.Context, r *kubeRun) (map[string]float64, error) {
	took, err := r.restart(ctx)
	return map[string]float64{startMillis: millis(took)}, err
}

// oneByOne measures a single client whose calls may take longer than --duration. Unlike repeat, it
// ends the warm-up and the measurement between two calls.
func (r *appRun) oneByOne(ctx context.Context, do func(context.Context) error) (map[string]float64, error) {
	repeatFor := func(d time.Duration) (latencies []time.Duration, err error) {
		for end := time.Now().Add(d); err == nil && (latencies == nil || time.Now().Before(end)); {
			began := time.Now()
			err = do(ctx)
			latencies = append(latencies, time.Since(began))
		}
		return latencies, err
	}
	if _, err := repeatFor(r.options.Duration / 2); err != nil {
		return nil, err
	}
	begin := readUsage(r.running, r.dir)
	latencies, err := repeatFor(r.options.Duration)
	if err != nil {
		return nil, err
	}
	end := readUsage(r.running, r.dir)
	slices.Sort(latencies)
	return figuresOf(begin, end, latencies, 1), nil
}
