package locks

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

// Commands returns lock and elect.
func Commands(streams *style.Streams, format *style.Format, endpoints []string) []*cobra.Command {
	s := &commands{streams, format, endpoints}
	return []*cobra.Command{s.lockCommand(), s.electCommand()}
}
