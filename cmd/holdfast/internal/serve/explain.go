package serve

import (
	"errors"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/server"
)

// Explain adds advice to a node's startup error: portHint if the port is in use, and --new or
// --rejoin if data is missing.
func Explain(err error, portHint string) error {
	var listen *server.ListenError
	var dir *datadir.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &listen) && errors.Is(err, server.ErrAddressInUse):
		return exit.With(exit.Failure, err, portHint)
	case errors.Is(err, datadir.ErrEmpty):
		return exit.With(exit.Failure, err, "if this node never ran before, start it once with --new; if its data is lost, with --rejoin")
	case errors.Is(err, server.ErrWasSecure):
		return exit.With(exit.Failure, err, "set --tls-dir; to accept unauthenticated clients, start it with --insecure")
	case errors.Is(err, datadir.ErrDataMissing):
		return exit.With(exit.Failure, err, "if the files are lost, start it with --rejoin")
	case errors.As(err, &listen), errors.As(err, &dir):
		return exit.With(exit.Failure, err, "")
	}
	return exit.With(exit.Failure, err, datadir.Advice(err))
}
