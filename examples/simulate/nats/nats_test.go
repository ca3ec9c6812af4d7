package nats

import (
	"context"
	"errors"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/simulate"
	"github.com/holdfastdb/holdfast/attack/workload"
)

const config = `
server_name: n{id}
listen: "{client}"
jetstream {
  store_dir: "{dir}"
}
cluster {
  name: simulated
  listen: "{route}"
  routes: [{others "nats://{route}"}]
}
`

func TestNATS(t *testing.T) {
	simulate.Run(t, attack.Test{
		Nodes:    3,
		Ports:    []string{"client", "route"},
		Files:    map[string]string{"nats.conf": config},
		Client:   driver.Func(open),
		Workload: workload.Options{Name: "set"},
		Expect:   "durable", // JetStream does not promise that a read sees the latest write.
	}, simulate.Server{Main: serve, Setup: createStream})
}

func serve(simulate.Node) {
	options, err := server.ProcessConfigFile("nats.conf")
	if err != nil {
		log.Fatal(err)
	}
	s, err := server.NewServer(options)
	if err != nil {
		log.Fatal(err)
	}
	s.ConfigureLogger()
	s.Start()
	s.WaitForShutdown()
}

const streamName = "sets"

func createStream(ctx context.Context, env driver.Env) error {
	c := &client{env: env}
	defer c.Close()
	if err := c.connect(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	_, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: streamName, Subjects: []string{"set.>"}, Replicas: 3})
	return err
}

// client keeps each element of a set as a subject of the stream.
type client struct {
	env  driver.Env
	conn *nats.Conn
	js   jetstream.JetStream
}

func open(_ context.Context, env driver.Env) (driver.Client, error) { return &client{env: env}, nil }

// connect connects if necessary. The library must not reconnect by itself, because it would move to
// another node, and send the requests that it has buffered.
func (c *client) connect() (err error) {
	if c.conn != nil && !c.conn.IsClosed() {
		return nil
	}
	if c.conn, err = nats.Connect(c.env.Address("client"), nats.NoReconnect()); err != nil {
		return err
	}
	c.js, err = jetstream.New(c.conn)
	return err
}

func (c *client) Do(ctx context.Context, op driver.Op) (result driver.Result, err error) {
	if err := c.connect(); err != nil {
		return result, driver.Unsent(err)
	}
	prefix := "set." + op.Key + "."
	if op.Kind == driver.Insert {
		_, err := c.js.Publish(ctx, prefix+op.Value, nil, jetstream.WithRetryAttempts(0))
		return result, err
	}
	stream, err := c.js.Stream(ctx, streamName)
	if err != nil {
		return result, err
	}
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(prefix+"*"))
	if err != nil {
		return result, err
	}
	if info.Cluster == nil || info.Cluster.Leader == "" {
		return result, errors.New("the stream has no leader")
	}
	for subject := range info.State.Subjects {
		result.Values = append(result.Values, strings.TrimPrefix(subject, prefix))
	}
	return result, nil
}

func (c *client) Close() error {
	if c.conn != nil {
		c.conn.Close()
	}
	return nil
}
