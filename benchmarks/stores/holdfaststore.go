package stores

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// throughStoreService makes a store put and get as a program in another language does: with one
// gRPC call for each operation, on a connection with gRPC's default settings.
func throughStoreService(s measure.Store) measure.Store {
	open := s.Open
	s.Open = func(ctx context.Context, addresses []string) (measure.Client, error) {
		setup, err := open(ctx, addresses)
		if err != nil {
			return nil, err
		}
		var state resolver.State
		for _, address := range addresses {
			state.Addresses = append(state.Addresses, resolver.Address{Addr: address})
		}
		nodes := manual.NewBuilderWithScheme("nodes")
		nodes.InitialState(state)
		conn, err := grpc.NewClient("nodes:///", grpc.WithResolvers(nodes), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, errors.Join(err, setup.Close())
		}
		return storeClient{setup, conn, storepb.NewStoreClient(conn)}, nil
	}
	return s
}

// storeClient calls the Store service. The embedded Go client only prepares the measurements.
type storeClient struct {
	measure.Client
	conn  *grpc.ClientConn
	store storepb.StoreClient
}

// Put implements measure.Client.
func (c storeClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.store.Put(ctx, &storepb.PutRequest{Key: []byte(key), Value: value})
	return err
}

// Get implements measure.Client.
func (c storeClient) Get(ctx context.Context, key string) ([]byte, error) {
	r, err := c.store.Get(ctx, &storepb.GetRequest{Key: []byte(key)})
	return r.GetValue(), err
}

// Close implements measure.Client.
func (c storeClient) Close() error { return errors.Join(c.conn.Close(), c.Client.Close()) }
