package store

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
)

const (
	// TLSFlag is the setting with the directory of certificates.
	TLSFlag = "tls-dir"
	// TokenFlag is the setting with the file of a token.
	TokenFlag = "token-file"
	// Patience is the default of --timeout for commands that run for long, and PatienceHelp describes
	// it.
	Patience     = time.Minute
	PatienceHelp = "give up if the cluster does not answer for this time"
)

// AddFlags adds the settings of a command that talks to a cluster, which are checked before it
// runs. help describes --timeout.
func (o *Options) AddFlags(c *cobra.Command, endpoints []string, timeout time.Duration, help string) {
	config.ListVar(c.Flags(), &o.Endpoints, "endpoints", endpoints, EndpointsHelp)
	c.Flags().DurationVar(&o.Timeout, "timeout", timeout, help)
	o.AddTLSFlags(c.Flags())
	c.PreRunE = func(*cobra.Command, []string) error { return o.Check() }
}

// Check refuses settings that cannot be used.
func (o *Options) Check() error {
	return cmp.Or(CheckEndpoints(o.Endpoints), CheckTimeout("--timeout", o.Timeout))
}

// AddTLSFlags adds only those that say who calls.
func (o *Options) AddTLSFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.TokenFile, TokenFlag, "", "file with a token, in the place of a certificate; --tls-dir then only needs ca.crt")
	flags.StringVar(&o.TLSDir, TLSFlag, "", "directory with tls.crt, tls.key and ca.crt, for a cluster that needs certificates")
}
