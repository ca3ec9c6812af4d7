package keyspaces

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/batches"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// loadRecords and loadBytes bound one command of a load. A larger record gets a command to itself.
const loadRecords, loadBytes = 4096, 1 << 20

// ErrNotEmpty means that a load has not begun, because the keyspace has keys or leases.
var ErrNotEmpty = errors.New("the keyspace already has keys or leases")

// execute sends a command to a keyspace of a cluster that is in use, and checks the reply.
func execute(ctx context.Context, cl *client.Client, name string, c *etcdpb.Command) (*etcdpb.Reply, error) {
	reply, err := etcd.Send(ctx, cl, name, c)
	if err != nil {
		return nil, err
	}
	return checkReply(reply)
}

// decodeReply decodes a reply, and checks it.
func decodeReply(encoded []byte) (*etcdpb.Reply, error) {
	reply := &etcdpb.Reply{}
	if err := proto.Unmarshal(encoded, reply); err != nil {
		return nil, fmt.Errorf("the reply of the keyspace is invalid: %w", err)
	}
	return checkReply(reply)
}

// checkReply turns the failure of a reply into an error.
func checkReply(reply *etcdpb.Reply) (*etcdpb.Reply, error) {
	switch reply.Failure {
	case etcdpb.Failure_SUCCESS:
		return reply, nil
	case etcdpb.Failure_NOT_EMPTY:
		return nil, ErrNotEmpty
	case etcdpb.Failure_OTHER_LOAD:
		return nil, errors.New("another import, restore or drop of the keyspace has taken over")
	case etcdpb.Failure_TOO_MANY_KEYSPACES:
		return nil, errors.New("the partition of the keyspace has too many other keyspaces")
	case etcdpb.Failure_TOO_MANY_LEASES:
		return nil, errors.New("a keyspace cannot have that many leases")
	case etcdpb.Failure_LEASE_FULL:
		return nil, errors.New("a lease has more keys than a keyspace allows")
	}
	return nil, fmt.Errorf("the keyspace has rejected the request: %v", reply.Failure)
}

// CheckValueSize returns an error if a load would fail halfway, because the cluster's feature level
// does not allow its largest value.
func CheckValueSize(size int, level uint32) error {
	if size <= keyspace.DefaultRequest || level != feature.LevelKeyspaces {
		return nil
	}
	return exit.With(exit.Denied, fmt.Errorf("a value of %s requires feature level %d, and the cluster has level %d (nothing was written)",
		style.Size(int64(size)), feature.LevelQuotas, level), "upgrade its nodes, and run `holdfast cluster upgrade`")
}

// Loader fills one keyspace, which serves its previous keys meanwhile, or else no clients. It sends
// nothing before it has a full command, so a small input with a mistake changes nothing.
type Loader struct {
	// Client reaches a cluster that is in use. A cluster that is being restored needs Restore
	// instead, which takes an encoded command and returns the encoded reply.
	Client  *client.Client
	Restore func(ctx context.Context, name, command []byte) (reply []byte, err error)

	Name string
	// ID identifies the load. If it is 0, the Loader draws one, and an unfinished load starts over.
	ID uint64
	// Replace deletes what the keyspace has. Otherwise that is an ErrNotEmpty.
	Replace bool
	// RaiseRevision continues above any revision that the source of the records can have reached
	// since, so that clients discard their caches.
	RaiseRevision bool

	begun   bool
	records []*etcdpb.Record
	size    int
}

// Begun reports whether the keyspace has accepted the first step of this load.
func (l *Loader) Begun() bool { return l.begun }

// Add adds a record. A lease must precede its keys.
func (l *Loader) Add(ctx context.Context, r *etcdpb.Record) error {
	if l.RaiseRevision && r.Revision != 0 {
		// The keyspace also stays above its own revision.
		r.Revision = keyspace.Floor(r.Revision, uint64(max(time.Now().UnixMicro(), 0)))
	}
	size := proto.Size(r)
	if len(l.records) == batches.Size(ctx, loadRecords) || l.size+size > loadBytes {
		if err := l.Flush(ctx); err != nil {
			return err
		}
	}
	l.records, l.size = append(l.records, r), l.size+size
	return nil
}

// Flush sends the records that have been added.
func (l *Loader) Flush(ctx context.Context) error {
	if !l.begun {
		first := etcdpb.Load_BEGIN
		if l.Replace {
			first = etcdpb.Load_REPLACE
		}
		if l.ID == 0 {
			l.ID = rand.Uint64() | 1
		}
		if _, err := l.step(ctx, &etcdpb.Load{Step: first}); err != nil {
			return err
		}
		l.begun = true
	}
	_, err := l.step(ctx, &etcdpb.Load{Step: etcdpb.Load_ADD, Records: l.records})
	l.records, l.size = nil, 0
	return err
}

// Finish sends the remaining records, opens the keyspace, and returns its revision.
func (l *Loader) Finish(ctx context.Context) (revision int64, err error) {
	if err := l.Flush(ctx); err != nil {
		return 0, err
	}
	return l.step(ctx, &etcdpb.Load{Step: etcdpb.Load_FINISH})
}

// abandonTimeout bounds the cleanup after a command has failed or was interrupted.
const abandonTimeout = 5 * time.Second

// Abandon ends a load that has failed, and says in what state that leaves the keyspace.
func (l *Loader) Abandon(ctx context.Context) (state string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()
	_, notCanceled := l.step(ctx, &etcdpb.Load{Step: etcdpb.Load_CANCEL})
	reply, err := etcd.Send(ctx, l.Client, l.Name, &etcdpb.Query{Summary: true})
	switch {
	case err != nil || len(reply.Summaries) != 1:
	case reply.Summaries[0].Loading:
		return "keyspace " + l.Name + " serves no clients until the command has been repeated"
	case notCanceled == nil:
		return "keyspace " + l.Name + " still has its previous keys, and serves them"
	}
	return "`holdfast keyspace list` shows whether keyspace " + l.Name + " serves its clients"
}

func (l *Loader) step(ctx context.Context, load *etcdpb.Load) (revision int64, err error) {
	load.Id = l.ID
	reply, err := l.send(ctx, &etcdpb.Command{Load: load})
	return reply.GetRevision(), err
}

func (l *Loader) send(ctx context.Context, c *etcdpb.Command) (*etcdpb.Reply, error) {
	if l.Restore == nil {
		return execute(ctx, l.Client, l.Name, c)
	}
	encoded, err := proto.Marshal(c)
	if err != nil {
		return nil, err
	}
	encoded, err = l.Restore(ctx, []byte(l.Name), encoded)
	if err != nil {
		return nil, err
	}
	return decodeReply(encoded)
}
