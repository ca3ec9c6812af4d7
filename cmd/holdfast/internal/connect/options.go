package connect

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// TLSFlag is the flag that names the certificate directory.
	TLSFlag = "tls-dir"
	// TokenFlag is the flag that names the token file.
	TokenFlag = "token-file"
	// EndpointsHelp describes --endpoints.
	EndpointsHelp = "comma-separated node addresses; a subset is enough"

	// RequestTimeout is the default --timeout of commands that send single requests.
	RequestTimeout     = 5 * time.Second
	RequestTimeoutHelp = "request timeout"
	// StallTimeout is the default --timeout of long-running commands. It limits how long they wait
	// for the cluster, not how long they run.
	StallTimeout     = time.Minute
	StallTimeoutHelp = "give up if the cluster does not respond for this long"
)

// Options describe how to reach a cluster.
type Options struct {
	// Endpoints are node addresses.
	Endpoints []string
	// Timeout bounds requests whose context has no deadline.
	Timeout time.Duration
	// TLSDir is the certificate directory. It is empty for an insecure cluster.
	TLSDir string
	// TokenFile is client.Config.TokenFile.
	TokenFile string
	// patient is set for a command that waits long for the cluster.
	patient bool
}

// AddFlags adds the connection flags to a command, and validates them before the command runs. help
// describes --timeout.
func (o *Options) AddFlags(c *cobra.Command, endpoints []string, timeout time.Duration, help string) {
	config.ListVar(c.Flags(), &o.Endpoints, "endpoints", endpoints, EndpointsHelp)
	c.Flags().DurationVar(&o.Timeout, "timeout", timeout, help)
	o.AddTLSFlags(c.Flags())
	o.patient = timeout >= StallTimeout
	c.PreRunE = func(*cobra.Command, []string) error { return o.Check() }
}

// Flags adds the connection flags to a command that sends single requests, and returns the options
// that they set.
func Flags(c *cobra.Command, endpoints []string) *Options {
	o := &Options{}
	o.AddFlags(c, endpoints, RequestTimeout, RequestTimeoutHelp)
	return o
}

// AddTLSFlags adds only the flags that authenticate the client.
func (o *Options) AddTLSFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.TokenFile, TokenFlag, "", "file with a token to use instead of a certificate; --tls-dir then only needs ca.crt")
	flags.StringVar(&o.TLSDir, TLSFlag, "", "directory with tls.crt, tls.key and ca.crt, for a secure cluster")
}

// Check validates the options.
func (o *Options) Check() error {
	return cmp.Or(CheckEndpoints(o.Endpoints), CheckTimeout("--timeout", o.Timeout))
}

// Dial returns a client of the cluster. Unless the command is a long-running one, it does not wait
// for a connection.
func (o *Options) Dial(ctx context.Context) (*client.Client, error) {
	if o.patient {
		if err := o.checkTunnel(ctx); err != nil {
			return nil, err
		}
	}
	// The first call reports that ctx has ended, together with its outcome.
	c, err := client.Dial(context.WithoutCancel(ctx), client.Config{
		Endpoints: o.Endpoints, RequestTimeout: o.Timeout, TLSDir: o.TLSDir, TokenFile: o.TokenFile, Dialer: dialerOf(ctx),
	})
	if err != nil {
		return nil, outcome.Explain(&outcome.Error{Kind: outcome.Denied, Err: err}, "connect to "+strings.Join(o.Endpoints, ", "))
	}
	return c, nil
}

// WithClient calls use with a client, and closes the client afterwards.
func (o *Options) WithClient(ctx context.Context, use func(*client.Client) error) error {
	c, err := o.Dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c)
}

// Classify is outcome.Classify for an error of a client that was dialed with these options.
func (o *Options) Classify(err error) error { return outcome.Classify(err, o.Timeout) }

// Explain is outcome.Explain for an error of such a client.
func (o *Options) Explain(err error, what string) error {
	return outcome.Explain(o.Classify(err), what)
}

// ExplainWrite is outcome.ExplainWrite for an error of such a client.
func (o *Options) ExplainWrite(err error, what string) error {
	return outcome.ExplainWrite(o.Classify(err), what)
}

// CheckAddress returns an error unless the address has the form host:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q is not of the form HOST:PORT", address)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 || host == "" {
		return fmt.Errorf("%q must have a host and a port from 1 to 65535", address)
	}
	return nil
}

// CheckEndpoints validates the value of --endpoints.
func CheckEndpoints(endpoints []string) error {
	const next = "example: --endpoints 127.0.0.1:7001,127.0.0.1:7002"
	if len(endpoints) == 0 {
		return exit.Usagef(next, "--endpoints must name at least one node")
	}
	for _, e := range endpoints {
		if err := CheckAddress(e); err != nil {
			return exit.Usagef(next, "--endpoints: %w", err)
		}
	}
	return nil
}

// CheckTimeout returns a usage error unless the duration is positive.
func CheckTimeout(flag string, d time.Duration) error {
	if d <= 0 {
		return exit.Usagef("example: "+flag+" 5s", "%s must be positive, got %v", flag, d)
	}
	return nil
}
