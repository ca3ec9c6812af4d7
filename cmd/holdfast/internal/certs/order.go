package certs

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// order is a certificate to create.
type order struct {
	secure.Identity
	hosts []string
	dir   string

	// files are written in this order. prepare sets them, and renewal if the directory has files.
	files   []file
	renewal bool
}

// prepare issues the certificate, and checks that writing it destroys nothing (CERTS-4).
func (x *order) prepare(o *Options, ca issuer, existing directories, now time.Time) error {
	old, err := inspect(x.dir)
	if err != nil {
		return notWritten(err)
	}
	if err := x.mayReplace(old, o.CADir); err != nil {
		return exit.With(exit.Usage, err, "use another --dir, or move that directory away")
	}
	certificate, key, err := ca.Issue(x.Identity, x.hosts, now)
	if err != nil {
		return err
	}
	chain, err := secure.ParseCertificates(certificate)
	if err != nil {
		return err
	}
	authorities, err := x.authorities(o, ca, old, existing.of(x.Cluster), chain, now)
	if err != nil {
		return err
	}
	if bundle, err := secure.ParseBundle(authorities); err != nil {
		return exit.With(exit.Failure, fmt.Errorf("%s for %s: %w", secure.CAFile, x.dir, err), "repair "+o.CADir)
	} else if _, err := bundle.Verify(chain, now, x509.ExtKeyUsageClientAuth); err != nil {
		return exit.With(exit.Failure, fmt.Errorf("the CA in %s cannot issue a valid certificate: %w", o.CADir, err), "check the clock, or use another --ca-dir")
	}
	x.renewal = old.authorities != nil || old.certificate != nil || old.key != nil
	if !slices.Equal(authorities, old.authorities) {
		x.files = append(x.files, file{secure.CAFile, authorities, 0o644})
	}
	if previous := secure.KeyOf(old.chain, old.key); previous != nil {
		// A renewal has a new key, or a stolen one would survive the replacement of the CA. Two files
		// cannot be replaced at once, so the key file fits both certificates in between (CERTS-5).
		x.files = append(x.files, file{secure.KeyFile, slices.Concat(previous, key), 0o600})
	}
	x.files = append(x.files, file{secure.CertificateFile, certificate, 0o644}, file{secure.KeyFile, key, 0o600})
	return nil
}

// mayReplace returns an error if the directory holds something other than an earlier certificate of
// the same identity.
func (x *order) mayReplace(old *directory, authorityDir string) error {
	_, err := os.Stat(filepath.Join(x.dir, secure.CAKeyFile))
	switch {
	case err == nil || samePath(x.dir, authorityDir):
		return fmt.Errorf("%s is the directory of a CA, and cannot also be the directory of %s", x.dir, x)
	case old.chain == nil && len(old.key) > 0:
		return fmt.Errorf("%s has a key, but no certificate that identifies its owner", x.dir)
	case old.chain != nil && old.identity.Cluster == "":
		return fmt.Errorf("%s has a certificate that is not for Holdfast", x.dir)
	case old.chain != nil && old.identity != x.Identity:
		return fmt.Errorf("%s has the certificate of %s", x.dir, old.identity.Mismatch(x.Identity))
	}
	return nil
}

func samePath(a, b string) bool {
	a, errA := filepath.Abs(a)
	b, errB := filepath.Abs(b)
	return errA == nil && errB == nil && a == b
}

// authorities returns the contents of ca.crt for a new chain. ours are the cluster's directories.
func (x *order) authorities(o *Options, ca issuer, old *directory, ours directories, chain []*x509.Certificate, now time.Time) ([]byte, error) {
	untrusted := func(d *directory) error {
		return exit.Usagef(fmt.Sprintf("use the --ca-dir that issued the certificate there; to switch to this CA, first append %s to the %s of every node and client",
			filepath.Join(o.CADir, secure.CAFile), secure.CAFile),
			"%s does not trust the CA in %s", filepath.Join(d.path, secure.CAFile), o.CADir)
	}
	switch {
	case old.accepts(chain, now):
		return old.authorities, nil
	case old.works(now):
		return nil, untrusted(old)
	}
	shared, accepted := ours.sharedCAs(chain, now)
	switch i := slices.IndexFunc(ours, func(d *directory) bool { return d.works(now) }); {
	case !accepted && i >= 0:
		return nil, untrusted(ours[i])
	case old.bundle != nil:
		return slices.Concat(secure.EncodeCertificates(old.bundle.Certificates...), ca.Certificate), nil
	case len(old.authorities) > 0:
		return nil, exit.Usagef("repair or delete that file", "%s is not a valid list of CAs", filepath.Join(x.dir, secure.CAFile))
	}
	own, err := secure.ParseCertificates(ca.Certificate)
	shared = slices.DeleteFunc(shared, func(c *x509.Certificate) bool { return slices.ContainsFunc(own, c.Equal) })
	return secure.EncodeCertificates(slices.Concat(own, shared)...), err
}

func (x *order) write() error {
	if !x.renewal {
		return createDir(x.dir, true, x.files...)
	}
	for _, f := range x.files {
		if err := f.replace(x.dir); err != nil {
			return err
		}
	}
	return nil
}
