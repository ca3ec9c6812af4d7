package keyspaces

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// loadRecords and loadBytes bound one command of a load. A larger record gets a command to itself.
const loadRecords, loadBytes = 4096, 1 << 20

// ErrNotEmpty means that a load has not begun, because the keyspace has keys or leases.
var ErrNotEmpty = errors.New("the keyspace already has keys or leases")

// Transport sends an encoded etcdpb.Command to a keyspace, and returns the encoded etcdpb.Reply.
type Transport func(ctx context.Context, name, command []byte) (reply []byte, err error)

// Through returns the Transport to a cluster that is in use. It executes each command at most once.
func Through(cl *client.Client) Transport {
	return func(ctx context.Context, name, command []byte) ([]byte, error) {
		res, err := cl.Do(ctx, client.Op{Kind: core.KeyspaceWrite, Key: name, Value: command})
		return res.Value, err
	}
}

// execute sends a command, and returns the revision of the keyspace after it.
func (send Transport) execute(ctx context.Context, name string, c *etcdpb.Command) (revision int64, err error) {
	encoded, err := proto.Marshal(c)
	if err == nil {
		encoded, err = send(ctx, []byte(name), encoded)
	}
	if err != nil {
		return 0, err
	}
	reply, err := decodeReply(encoded)
	return reply.GetRevision(), err
}

// decodeReply decodes a reply, and turns its failure into an error.
func decodeReply(encoded []byte) (*etcdpb.Reply, error) {
	reply := &etcdpb.Reply{}
	if err := proto.Unmarshal(encoded, reply); err != nil {
		return nil, fmt.Errorf("the reply of the keyspace is invalid: %w", err)
	}
	switch reply.Failure {
	case etcdpb.Failure_SUCCESS:
		return reply, nil
	case etcdpb.Failure_NOT_EMPTY:
		return nil, ErrNotEmpty
	case etcdpb.Failure_OTHER_LOAD:
		return nil, errors.New("another import, update or drop of the keyspace has taken over")
	case etcdpb.Failure_TOO_MANY_KEYSPACES:
		return nil, errors.New("the partition of the keyspace has too many other keyspaces")
	case etcdpb.Failure_TOO_MANY_LEASES:
		return nil, errors.New("a keyspace cannot have that many leases")
	case etcdpb.Failure_LEASE_FULL:
		return nil, errors.New("a lease has more keys than a keyspace allows")
	}
	return nil, fmt.Errorf("the keyspace has rejected the request: %v", reply.Failure)
}

// Loader fills one keyspace, which serves no clients meanwhile. It sends nothing before it has a
// full command, so a small input with a mistake changes nothing.
type Loader struct {
	Send Transport
	Name string
	// ID identifies the load. If it is 0, the Loader draws one, and an unfinished load starts over.
	ID uint64
	// Replace deletes what the keyspace has. Otherwise that is an ErrNotEmpty.
	Replace bool

	begun   bool
	records []*etcdpb.Record
	size    int
}

// Begun reports whether the keyspace has been closed to clients for this load.
func (l *Loader) Begun() bool { return l.begun }

// Add adds a record. A lease must precede its keys.
func (l *Loader) Add(ctx context.Context, r *etcdpb.Record) error {
	size := proto.Size(r)
	if len(l.records) == loadRecords || l.size+size > loadBytes {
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

func (l *Loader) step(ctx context.Context, load *etcdpb.Load) (revision int64, err error) {
	load.Id = l.ID
	return l.Send.execute(ctx, l.Name, &etcdpb.Command{Load: load})
}
