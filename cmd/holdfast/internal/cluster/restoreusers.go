package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// RestoreUsers replaces the users of a cluster. It succeeds when every node that responds enforces
// the new list, and returns the addresses of the nodes that do not respond.
func RestoreUsers(ctx context.Context, streams *style.Streams, o connect.Options, list *users.List) (down []string, err error) {
	spread, err := accessWith(streams, o).enforce(ctx, "restore the users", &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_RESTORE, List: users.Append(nil, list)})
	return spread.behind, err
}

func accessWith(streams *style.Streams, o connect.Options) accessCommands {
	return accessCommands{&commands{Options: o, streams: streams, wait: o.Timeout}}
}

// enforce makes a change, and succeeds when every node that responds has it.
func (s accessCommands) enforce(ctx context.Context, what string, req *kvpb.AccessRequest) (spread, error) {
	resp, err := s.askAccess(ctx, what, req)
	if err != nil {
		return spread{}, err
	}
	reached := s.awaitTable(ctx, resp.TableVersion)
	if !reached.settled {
		return spread{}, exit.With(exit.Unknown, fmt.Errorf("the new users are not confirmed by the nodes at %s", strings.Join(reached.behind, ", ")), outcome.ReachableHint)
	}
	return reached, nil
}
