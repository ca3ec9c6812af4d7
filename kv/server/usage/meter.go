package usage

import (
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Sources are the functions that take the measurements. Both may be slow.
type Sources struct {
	// CountKeys counts the keys of the node's replica of a partition.
	CountKeys func(ctx context.Context, partition uint64) (machine.KeyCount, error)
	// MeasureDisk measures the node's data directory.
	MeasureDisk func() (*kvpb.DiskUsage, error)
}

// Meter holds the latest measurements of one node, and renews them on demand.
type Meter struct {
	keys                   *keyMeter
	disk                   *diskMeter
	keysWorker, diskWorker *worker
}

// New returns a Meter, which measures only while Run runs.
func New(sources Sources) *Meter {
	return &Meter{
		keys: newKeyMeter(sources.CountKeys), disk: &diskMeter{measure: sources.MeasureDisk},
		keysWorker: newWorker(), diskWorker: newWorker(),
	}
}

// Run takes measurements on demand. It returns when ctx has ended and no measurement is running.
func (m *Meter) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { m.diskWorker.run(ctx, m.disk.refresh) })
	m.keysWorker.run(ctx, m.keys.refresh)
	wg.Wait()
}

// Add adds the disk usage and the key counts to the node's status, after a brief wait for new
// measurements.
func (m *Meter) Add(ctx context.Context, status *kvpb.NodeStatus) {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	m.keys.setReplicas(status.Groups)
	for _, done := range []<-chan struct{}{m.keysWorker.request(), m.diskWorker.request()} {
		if done == nil {
			continue
		}
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	m.keys.addTo(status.Groups)
	status.Disk = m.disk.latest()
}
