package keys

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
)

func (s *commands) locateCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "locate KEY",
		Short: "Show the hash of a key, its partition, the nodes that hold it, and their leader",
		Long: "Show where a key is stored. It does not have to exist. The range of 64-bit hashes is divided evenly among the\n" +
			"partitions, and consistent hashing assigns each partition to its nodes. The leader takes the writes.\n" +
			"-o raw prints the number of the partition.",
		Example: "  holdfast locate user1\n" +
			"  holdfast locate user1 -o json      # with the addresses of the nodes",
		Args: exit.Args(1, 1),
	}
	conn := connect.Flags(c, s.endpoints)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := checkKey(args[0]); err != nil {
			return err
		}
		l, err := keyops.Locate(c.Context(), conn, []byte(args[0]))
		if err != nil {
			return err
		}
		return s.streams.Result(*s.format, l.Text(), l.Partition, l)
	}
	return c
}
