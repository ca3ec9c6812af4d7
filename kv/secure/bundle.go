package secure

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Bundle is a set of trusted CAs, as in CAFile. Members that have expired do no harm.
type Bundle struct {
	// Certificates must not be modified.
	Certificates []*x509.Certificate
	pool         *x509.CertPool
	// revoked has the serial numbers of the certificates that clients may no longer use.
	revoked map[string]bool
}

// ParseBundle reads the certificates of CAs in PEM format.
func ParseBundle(data []byte) (*Bundle, error) {
	blocks, err := pemBlocks(string(data))
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("it has a %s, and should have only certificates of CAs", block.Type)
		}
	}
	b := &Bundle{pool: x509.NewCertPool()}
	if b.Certificates, err = certificatesOf(blocks); err != nil {
		return nil, err
	}
	for _, cert := range b.Certificates {
		if !cert.IsCA {
			return nil, fmt.Errorf("the certificate of %s is not a CA certificate", cert.Subject)
		}
		b.pool.AddCert(cert)
	}
	return b, nil
}

// Validity describes a verified chain of certificates.
type Validity struct {
	// From and Until bound the time in which all certificates of the chain, including the CA's, are
	// valid.
	From, Until time.Time
	// Root is the trusted CA at the end of the chain.
	Root *x509.Certificate
	// LimitedBy is the CA that expires at Until, or nil if the leaf certificate does.
	LimitedBy *x509.Certificate
}

// Check returns an error unless the chain is valid at now.
func (v Validity) Check(now time.Time) error {
	switch {
	case now.Before(v.From):
		return fmt.Errorf("it is not valid until %s", timestamp(v.From))
	case !now.After(v.Until):
		return nil
	case v.LimitedBy != nil:
		return fmt.Errorf("its CA (%s) expired on %s", v.LimitedBy.Subject, timestamp(v.Until))
	}
	return fmt.Errorf("it expired on %s", timestamp(v.Until))
}

// Verify checks a chain, leaf first, at a point in time. If several paths lead to a trusted CA, as
// after a CA certificate was renewed, it describes the path that lasts longest.
func (b *Bundle) Verify(chain []*x509.Certificate, at time.Time, usage x509.ExtKeyUsage) (best Validity, err error) {
	if usage == x509.ExtKeyUsageClientAuth {
		if err := b.checkRevoked(chain); err != nil {
			return best, err
		}
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	paths, err := chain[0].Verify(x509.VerifyOptions{Roots: b.pool, Intermediates: intermediates, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{usage}})
	for _, path := range paths {
		v := Validity{From: path[0].NotBefore, Until: path[0].NotAfter, Root: path[len(path)-1]}
		for _, ca := range path[1:] {
			if ca.NotBefore.After(v.From) {
				v.From = ca.NotBefore
			}
			if ca.NotAfter.Before(v.Until) {
				v.Until, v.LimitedBy = ca.NotAfter, ca
			}
		}
		if v.Until.After(best.Until) {
			best = v
		}
	}
	return best, err
}

// validity is Verify for a process's own chain, which may have expired or not be valid yet.
func (b *Bundle) validity(chain []*x509.Certificate, now time.Time, usage x509.ExtKeyUsage) (Validity, error) {
	best, err := b.Verify(chain, now, usage)
	if err == nil {
		return best, nil
	}
	// A path that is ever valid is valid when the last of its certificates begins.
	leaf := chain[0]
	for _, cert := range slices.Concat(chain, b.Certificates) {
		if cert.NotBefore.Before(leaf.NotBefore) || cert.NotBefore.After(leaf.NotAfter) {
			continue
		}
		v, failure := b.Verify(chain, cert.NotBefore, usage)
		if failure != nil && outOfDate(err) != nil {
			err = failure // waiting would not help with this reason
		} else if failure == nil && v.Until.After(best.Until) {
			best = v
		}
	}
	if best.Root == nil {
		return best, err
	}
	return best, nil
}

// trusts reports whether the bundle accepts a chain, at now or any other time.
func (b *Bundle) trusts(chain []*x509.Certificate, now time.Time) bool {
	_, err := b.validity(chain, now, x509.ExtKeyUsageAny)
	return err == nil
}

// validCAs returns the members that are valid at now.
func (b *Bundle) validCAs(now time.Time) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(b.Certificates), func(ca *x509.Certificate) bool {
		return now.Before(ca.NotBefore) || now.After(ca.NotAfter)
	})
}

// overlaps reports whether both bundles have a valid certificate for the key of one CA.
func (b *Bundle) overlaps(other *Bundle, now time.Time) bool {
	theirs := other.validCAs(now)
	return slices.ContainsFunc(b.validCAs(now), func(x *x509.Certificate) bool {
		return slices.ContainsFunc(theirs, func(y *x509.Certificate) bool {
			return bytes.Equal(x.RawSubjectPublicKeyInfo, y.RawSubjectPublicKeyInfo)
		})
	})
}

// outOfDate returns the certificate that failed a verification because it has expired or is not
// valid yet, and nil for other errors.
func outOfDate(err error) *x509.Certificate {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return invalid.Cert
	}
	return nil
}

func wrongUsage(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.IncompatibleUsage
}

var usageNames = map[x509.ExtKeyUsage]string{x509.ExtKeyUsageClientAuth: "client authentication", x509.ExtKeyUsageServerAuth: "server authentication"}

// verifyPeer verifies the chain of the other end of a connection. If the chain is not valid, it
// also returns the problem, phrased to follow the subject of a sentence.
func (b *Bundle) verifyPeer(chain []*x509.Certificate, now time.Time, usage x509.ExtKeyUsage) (Validity, string) {
	v, err := b.Verify(chain, now, usage)
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	switch cert := outOfDate(err); {
	case err == nil:
		return v, ""
	case cert != nil && now.Before(cert.NotBefore):
		return v, fmt.Sprintf("has a certificate that is not valid until %s: check the clocks", timestamp(cert.NotBefore))
	case cert != nil && cert.Equal(chain[0]):
		return v, fmt.Sprintf("has a certificate that expired on %s: renew it with `holdfast certs create`", timestamp(cert.NotAfter))
	case cert != nil:
		return v, fmt.Sprintf("has a certificate whose CA (%.200s) expired on %s: renew or replace the CA", cert.Subject, timestamp(cert.NotAfter))
	case wrongUsage(err):
		return v, fmt.Sprintf("has a certificate that does not allow %s: add that usage, or use `holdfast certs create`", usageNames[usage])
	case unknown:
		return v, "has a certificate from an unknown CA: use certificates of one `holdfast certs create`, or add the CA to " + CAFile
	}
	return v, "has an invalid certificate: " + err.Error()
}

func timestamp(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
