package serve

import (
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

const reserveUsage = "free disk space below which writes that add data are rejected (auto = a quarter of the disk, up to 1.5GiB; 0 = none)"

// parseReserve converts --disk-reserve to server.Config.DiskReserve.
func parseReserve(text string) (int64, error) {
	if text == "" || text == autoSize {
		return 0, nil
	}
	size, err := style.ParseSize(text)
	switch {
	case err != nil:
		return 0, exit.Usagef("example: --disk-reserve 4GiB", "--disk-reserve %q: %w", text, err)
	case size == 0:
		return -1, nil
	}
	return size, nil
}
