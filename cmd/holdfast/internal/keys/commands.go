package keys

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// commands holds what the commands share.
type commands struct {
	streams *style.Streams
	format  *style.Format
	// endpoints is the default of --endpoints.
	endpoints []string
}

// Commands returns get, put, delete, cas, incr, ttl, expire, persist, txn, scan, watch and locate.
func Commands(streams *style.Streams, format *style.Format, endpoints []string) []*cobra.Command {
	s := &commands{streams, format, endpoints}
	return []*cobra.Command{
		s.putCommand(), s.getCommand(), s.deleteCommand(), s.casCommand(), s.incrCommand(),
		s.ttlCommand(), s.expireCommand(), s.persistCommand(), s.txnCommand(), s.scanCommand(), s.watchCommand(), s.locateCommand(),
	}
}
