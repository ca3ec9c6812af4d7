package keyspaces

import (
	"os"

	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// Scratch returns the place for temporary files. A node may use the same disk, so they leave the
// default reserve free.
func Scratch() snapfile.Scratch {
	s := snapfile.Scratch{Dir: os.TempDir()}
	if _, size, err := storage.DiskSpace(osio.RealFS(), s.Dir); err == nil && size > 0 {
		s.Reserve = storage.DefaultReserve(size)
		s.Free = func() (uint64, error) {
			free, _, err := storage.DiskSpace(osio.RealFS(), s.Dir)
			return free, err
		}
	}
	return s
}
