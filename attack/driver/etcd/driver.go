package etcd

import (
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// The values of Driver.Reads.
const (
	Linearizable = "linearizable"
	Serializable = "serializable"
)

// Driver connects clients to the gRPC API of etcd.
type Driver struct {
	// Port is the name of the client port. The default is the first.
	Port string `yaml:"port"`
	// TLS, if it is not nil, secures all connections.
	TLS *driver.TLS `yaml:"tls"`
	// Reads is Linearizable (the default) or Serializable.
	Reads string `yaml:"reads"`
	// TTL is the TTL of the lease of a lock, in whole seconds. The default is 2 seconds.
	TTL time.Duration `yaml:"ttl"`
	// Failed lists texts whose presence in an error of the server makes it definite.
	Failed []string `yaml:"failed"`
}

// Validate implements driver.Validator.
func (d *Driver) Validate(ports []string, kinds []driver.Kind) error {
	reads := []string{Linearizable, Serializable}
	switch {
	case d.Reads != "" && !slices.Contains(reads, d.Reads):
		return driver.Within(suggest.Unknown("kind of reads", d.Reads, reads), "reads")
	case d.TTL < 0 || d.TTL%time.Second != 0:
		return driver.Settingf("ttl", "the ttl of an etcd lease is a positive number of whole seconds, such as 2s")
	case slices.Contains(d.Failed, ""):
		return driver.Settingf("failed", `an empty entry of failed would match every error: name a text, such as "no leader"`)
	}
	if err := driver.CheckPort(d.Port, ports); err != nil {
		return err
	}
	if err := d.TLS.Validate(); err != nil {
		return err
	}
	return driver.CheckKinds("etcd", slices.DeleteFunc(slices.Clone(kinds), func(k driver.Kind) bool { return k == rpc.Etcd }))
}

// Open implements driver.Driver.
func (d *Driver) Open(_ context.Context, env driver.Env) (driver.Client, error) {
	if err := d.Validate(env.Ports, nil); err != nil {
		return nil, err
	}
	c, err := d.connect(env)
	if err != nil {
		return nil, err
	}
	return &client{settings: d, conn: c}, nil
}

func (d *Driver) connect(env driver.Env) (c *conn, err error) {
	if env.Dial, err = d.TLS.Dialer(env, "h2"); err != nil {
		return nil, err
	}
	return newConn(d, env), nil
}
