package serve

import (
	"errors"
	"fmt"
	"net"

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

// Retryable returns the error for a setting that is wrong now, but may work later: a name may not
// resolve yet, or a file may not have arrived. systemd would never retry after exit.Usage.
func Retryable(err error, next string) error { return exit.With(exit.Failure, err, next) }

// clientAddressError explains why the address in a flag cannot serve clients. next is the advice if
// it would be exposed.
func clientAddressError(flag string, err error, next string) error {
	if _, unresolved := errors.AsType[*net.DNSError](err); unresolved {
		return Retryable(fmt.Errorf("--%s: %w", flag, err), "correct the name, or start the node again when it resolves")
	}
	return exit.Usagef(next, "--%s: %w", flag, err)
}
