package usage

import (
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Sources are the functions that take the measurements. All may be slow.
type Sources struct {
	// CountKeys counts the keys of the node's replica of a partition.
	CountKeys func(ctx context.Context, partition uint64) (machine.KeyCount, error)
	// ReadKeyspaces reads the keyspaces of that replica.
	ReadKeyspaces func(partition uint64) (machine.StoredKeyspaces, error)
	// DirSize returns the size of the node's data directory, and DiskSpace all else about its disk.
	DirSize   func() (uint64, error)
	DiskSpace func() *kvpb.DiskUsage
}

// Meter holds the latest measurements of one node, and renews them on demand.
type Meter struct {
	keys                   *keyMeter
	disk                   *diskMeter
	keysWorker, diskWorker *worker
	keyspaces              *keyspaceMeter
	keyspacesWorker        *worker
}

// New returns a Meter, which measures only while Run runs.
func New(sources Sources) *Meter {
	return &Meter{
		keys: newKeyMeter(sources.CountKeys), disk: &diskMeter{dirSize: sources.DirSize, space: sources.DiskSpace},
		keysWorker: newWorker(), diskWorker: newWorker(),
		keyspaces:       &keyspaceMeter{read: sources.ReadKeyspaces, lists: map[replicaID]*kvpb.KeyspaceList{}},
		keyspacesWorker: newWorker(),
	}
}

// Run takes measurements on demand. It returns when ctx has ended and no measurement is running.
func (m *Meter) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { m.diskWorker.run(ctx, m.disk.refresh) })
	wg.Go(func() { m.keyspacesWorker.run(ctx, m.keyspaces.refresh) })
	m.keysWorker.run(ctx, m.keys.refresh)
	wg.Wait()
}

// Add adds the disk usage and the key counts to the node's status, after a brief wait for new
// measurements.
func (m *Meter) Add(ctx context.Context, status *kvpb.NodeStatus) {
	m.keys.setReplicas(status.Groups)
	await(ctx, m.keysWorker.request(), m.diskWorker.request())
	m.keys.addTo(status.Groups)
	status.Disk = m.disk.latest()
}

// AddKeyspaces is like Add, for the keyspaces.
func (m *Meter) AddKeyspaces(ctx context.Context, status *kvpb.NodeStatus) {
	m.keyspaces.setReplicas(status.Groups)
	await(ctx, m.keyspacesWorker.request())
	m.keyspaces.addTo(status.Groups)
}

// await waits for runs of workers, for at most maxWait.
func await(ctx context.Context, runs ...<-chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for _, done := range runs {
		if done == nil {
			continue
		}
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
