package redis

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// The values of Driver.Mode.
const (
	Plain    = "plain"
	Sentinel = "sentinel"
	Cluster  = "cluster"
)

// Driver connects clients to Redis, or to another server that speaks its protocol.
type Driver struct {
	// Port is the name of the server's port, or of the sentinel's. The default is the first.
	Port string `yaml:"port"`
	// TLS, if it is not nil, secures all connections.
	TLS *driver.TLS `yaml:"tls"`
	// Mode is Plain (the default), Sentinel or Cluster.
	Mode string `yaml:"mode"`
	// Primary is the name under which the sentinels monitor the primary.
	Primary string `yaml:"primary"`
	// Password is sent with AUTH to servers, and to sentinels that ask for it.
	Password string `yaml:"password"`
	// Wait is the number of replicas that must acknowledge a write.
	Wait int `yaml:"wait"`
	// Strings stores sets and lists in strings, for servers that have no other type.
	Strings bool `yaml:"strings"`
	// TTL is the time after which a lock expires. The default is 2 seconds.
	TTL time.Duration `yaml:"ttl"`
	// Failed lists the prefixes of error replies that are definite, in addition to those of Redis.
	Failed []string `yaml:"failed"`
}

// Validate implements driver.Validator.
func (d *Driver) Validate(ports []string, kinds []driver.Kind) error {
	modes := []string{Plain, Sentinel, Cluster}
	switch {
	case d.Mode != "" && !slices.Contains(modes, d.Mode):
		return driver.Within(suggest.Unknown("mode", d.Mode, modes), "mode")
	case d.Mode == Sentinel && d.Primary == "":
		return driver.Settingf("mode", `the mode sentinel needs the setting primary: the name after "sentinel monitor"`)
	case d.Mode != Sentinel && d.Primary != "":
		return driver.Settingf("primary", "the setting primary needs mode: sentinel")
	case d.Wait < 0:
		return driver.Settingf("wait", "wait is a number of replicas, and cannot be negative")
	case d.TTL != 0 && d.TTL < time.Millisecond:
		return driver.Settingf("ttl", "ttl must be at least 1ms")
	case d.Strings && slices.Contains(kinds, driver.Dequeue):
		return driver.Settingf("strings", "a queue needs Redis's lists: remove strings, or choose another workload")
	case slices.Contains(d.Failed, ""):
		return driver.Settingf("failed", "an empty entry of failed would match every error: name a prefix, such as UNAVAILABLE")
	}
	if err := driver.CheckPort(d.Port, ports); err != nil {
		return err
	}
	if err := d.TLS.Validate(); err != nil {
		return err
	}
	return driver.CheckKinds("redis", kinds)
}

// routes reports whether clients look for a primary, instead of talking to their own nodes.
func (d *Driver) routes() bool { return d.Mode == Sentinel || d.Mode == Cluster }

// Open implements driver.Driver.
func (d *Driver) Open(_ context.Context, env driver.Env) (driver.Client, error) {
	if err := d.Validate(env.Ports, nil); err != nil {
		return nil, err
	}
	dial, err := d.TLS.Dialer(env)
	if err != nil {
		return nil, err
	}
	env.Dial = dial
	return &client{settings: d, router: newRouter(d, env), owner: rand.Text()}, nil
}
