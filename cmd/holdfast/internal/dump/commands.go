package dump

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// commands holds what the commands share.
type commands struct {
	streams *style.Streams
	format  *style.Format
	// endpoints is the default of --endpoints.
	endpoints []string
}

func (s *commands) addConnectionFlags(c *cobra.Command) *connect.Options {
	o := &connect.Options{}
	o.AddFlags(c, s.endpoints, connect.StallTimeout, connect.StallTimeoutHelp)
	return o
}

// Commands returns export and import.
func Commands(streams *style.Streams, format *style.Format, endpoints []string) []*cobra.Command {
	s := &commands{streams, format, endpoints}
	return []*cobra.Command{s.exportCommand(), s.importCommand()}
}
