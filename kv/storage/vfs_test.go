package storage_test

import (
	"io/fs"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/netsim"
)

// shared lets several goroutines use a simulated disk.
type shared struct {
	mu sync.Mutex
	*netsim.Disk
}

func (s *shared) do(call func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return call()
}

func (s *shared) open(call func() (env.File, error)) (env.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := call()
	return &sharedFile{s, f}, err
}

func (s *shared) Create(name string) (env.File, error) {
	return s.open(func() (env.File, error) { return s.Disk.Create(name) })
}

func (s *shared) Open(name string) (env.File, error) {
	return s.open(func() (env.File, error) { return s.Disk.Open(name) })
}

func (s *shared) OpenReadWrite(name string) (env.File, error) {
	return s.open(func() (env.File, error) { return s.Disk.OpenReadWrite(name) })
}

func (s *shared) Remove(name string) error { return s.do(func() error { return s.Disk.Remove(name) }) }

func (s *shared) SyncDir(dir string) error { return s.do(func() error { return s.Disk.SyncDir(dir) }) }

func (s *shared) Rename(from, to string) error {
	return s.do(func() error { return s.Disk.Rename(from, to) })
}

func (s *shared) List(dir string) (names []string, err error) {
	err = s.do(func() error { names, err = s.Disk.List(dir); return err })
	return names, err
}

func (s *shared) Stat(name string) (info fs.FileInfo, err error) {
	err = s.do(func() error { info, err = s.Disk.Stat(name); return err })
	return info, err
}

type sharedFile struct {
	disk *shared
	env.File
}

func (f *sharedFile) io(call func([]byte) (int, error), p []byte) (n int, err error) {
	err = f.disk.do(func() error { n, err = call(p); return err })
	return n, err
}

func (f *sharedFile) Read(p []byte) (int, error)  { return f.io(f.File.Read, p) }
func (f *sharedFile) Write(p []byte) (int, error) { return f.io(f.File.Write, p) }
func (f *sharedFile) Sync() error                 { return f.disk.do(f.File.Sync) }
func (f *sharedFile) SyncData() error             { return f.disk.do(f.File.SyncData) }

func (f *sharedFile) ReadAt(p []byte, off int64) (int, error) {
	return f.io(func(p []byte) (int, error) { return f.File.ReadAt(p, off) }, p)
}

// Goal: Pebble runs on any env.FS, and keeps its guarantees on a disk that loses and tears what was
// not synced (STO-1, STO-2). Method: the simulated disk; batches with flushes in between, a stop
// without flush, a power loss, several times.
func TestPebbleOnTheSimulatedDisk(t *testing.T) {
	for seed := range uint64(10) {
		disk := &shared{Disk: netsim.NewDisk(seed, netsim.DiskConfig{Torn: 0.1})}
		flushed := 0
		for range 4 {
			e, err := storage.OpenPebble(dataDir, disk, storage.PebbleOptions{MemTableBytes: 64 << 10})
			require.NoError(t, err)
			now := dump(t, e, "", "z")
			require.GreaterOrEqual(t, len(now), flushed)
			for n := len(now); n < len(now)+20; n++ {
				apply(t, e, func(b env.Batch) { b.Set([]byte{byte(n)}, make([]byte, 1000)) })
				if n%7 == 0 {
					require.NoError(t, e.Flush())
					flushed = n + 1
				}
			}
			require.NoError(t, e.Close())
			disk.PowerLoss()
		}
	}
}
