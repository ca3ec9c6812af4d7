package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Shown is the output of `certs show` for one directory.
type Shown struct {
	Cluster string `json:"cluster"`
	For     string `json:"for"`
	// ValidFrom and Expires bound the time in which the certificate and the CAs of its chain are
	// all valid. ExpiresWith names the CA that expires before the certificate, if there is one.
	ValidFrom   time.Time `json:"valid_from"`
	Expires     time.Time `json:"expires"`
	ExpiresWith string    `json:"expires_with,omitempty"`
	Expired     bool      `json:"expired"`
	// CA is the trusted CA at the end of the chain, and TrustedCAs are all CAs in ca.crt. Each is
	// the beginning of a SHA-256 fingerprint.
	CA         string   `json:"ca"`
	TrustedCAs []string `json:"trusted_cas"`
}

func describe(credentials *secure.Credentials, now time.Time) Shown {
	is, v := credentials.Identity(), credentials.Validity()
	s := Shown{Cluster: is.Cluster, For: is.String(), ValidFrom: v.From.UTC(), Expires: v.Until.UTC(), Expired: now.After(v.Until), CA: fingerprint(v.Root)}
	if v.LimitedBy != nil {
		s.ExpiresWith = v.LimitedBy.Subject.String()
	}
	for _, ca := range credentials.TrustedCAs().Certificates {
		s.TrustedCAs = append(s.TrustedCAs, fingerprint(ca))
	}
	return s
}

func fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:4])
}

// line is the text form.
func (s *Shown) line(now time.Time) string {
	state := "until"
	switch {
	case s.Expired:
		state = "ENDED"
	case now.Before(s.ValidFrom):
		state = "NOT VALID BEFORE " + s.ValidFrom.Format(time.DateTime) + " UTC, until"
	}
	line := fmt.Sprintf("%s of cluster %s  %s %s", s.For, s.Cluster, state, s.Expires.Format(time.DateOnly))
	if s.ExpiresWith != "" {
		line += ", with its CA (" + s.ExpiresWith + ")"
	}
	if len(s.TrustedCAs) > 1 {
		line += fmt.Sprintf("  issued by CA %s, one of %d in %s", s.CA, len(s.TrustedCAs), secure.CAFile)
	}
	return line
}

func showCommand(streams *style.Streams, format *style.Format) *cobra.Command {
	return &cobra.Command{
		Use:     "show DIR...",
		Short:   "Show the subjects of certificates, and when they or their CAs expire",
		Example: "  holdfast certs show certs/*",
		Args:    exit.Args(1, 1000),
		RunE: func(_ *cobra.Command, dirs []string) error {
			var all []Shown
			for _, dir := range dirs {
				credentials, err := secure.Load(dir, nil)
				if err != nil {
					return exit.With(exit.Failure, err, "`holdfast certs create` creates certificates")
				}
				s := describe(credentials, time.Now())
				all = append(all, s)
				if *format != style.JSON {
					fmt.Fprintf(streams.Out, "%s  %s\n", dir, s.line(time.Now()))
				}
			}
			if *format == style.JSON {
				return style.PrintJSON(streams.Out, all)
			}
			return nil
		},
	}
}
