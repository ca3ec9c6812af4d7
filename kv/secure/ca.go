package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"time"
)

const (
	// caLifetime and certificateLifetime are how long certificates are valid. They are long,
	// because certificates that were issued on the same day all expire on the same day. Access is
	// normally ended by removing a node or replacing the CA, not by expiry.
	caLifetime          = 10 * 365 * 24 * time.Hour
	certificateLifetime = 5 * 365 * 24 * time.Hour
	// backdated allows for clocks that are slow.
	backdated = time.Hour
)

// CA signs the certificates of a cluster.
type CA struct {
	cert *x509.Certificate
	key  crypto.Signer
	// intermediates follow each certificate that an intermediate CA issues.
	intermediates []*x509.Certificate
	// Certificate is the CA's certificate, in PEM format.
	Certificate []byte
}

// NewCA creates a CA for a cluster, and also returns its key in PEM format.
func NewCA(cluster string, now time.Time) (*CA, []byte, error) {
	if cluster == "" {
		return nil, nil, errors.New("the name of the cluster is empty")
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	template := template(now, caLifetime)
	template.Subject = pkix.Name{CommonName: "Holdfast CA", Organization: []string{cluster}}
	template.IsCA, template.MaxPathLenZero = true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	a, err := OpenCA(certPEM, keyPEM)
	return a, keyPEM, err
}

// OpenCA returns the CA with a certificate and its key, in PEM format.
func OpenCA(certificate, key []byte) (*CA, error) {
	chain, err := ParseCertificates(certificate)
	if err != nil {
		return nil, err
	}
	pair, err := keyPair(chain, string(key))
	if err != nil {
		return nil, err
	}
	signer, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !chain[0].IsCA {
		return nil, errors.New("the certificate is not a CA certificate")
	}
	a := &CA{cert: chain[0], key: signer, Certificate: certificate}
	if !selfSigned(a.cert) {
		a.intermediates = slices.DeleteFunc(chain, selfSigned)
	}
	return a, nil
}

// Cluster returns the name of the cluster that the CA was created for, or "" if its certificate
// does not say.
func (a *CA) Cluster() string {
	if len(a.cert.Subject.Organization) != 1 {
		return ""
	}
	return a.cert.Subject.Organization[0]
}

// Expires returns when the CA's certificate expires.
func (a *CA) Expires() time.Time { return a.cert.NotAfter }

// Issue creates a certificate and its key, in PEM format. hosts are the names and addresses of a
// node, for clients that verify them, such as grpcurl.
func (a *CA) Issue(id Identity, hosts []string, now time.Time) (certificate, key []byte, err error) {
	if err := id.Check(); err != nil {
		return nil, nil, err
	}
	signer, key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	template := template(now, certificateLifetime)
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	template.Subject = pkix.Name{CommonName: id.String(), Organization: []string{id.Cluster}}
	template.URIs = append(template.URIs, id.URI())
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if id.Role == Node {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, signer.Public(), a.key)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot issue a certificate for %s: %w", id, err)
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), EncodeCertificates(a.intermediates...)...), key, nil
}

// template returns a certificate template with a random serial number of 127 bits.
func template(now time.Time, valid time.Duration) *x509.Certificate {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		panic(err) // crypto/rand never fails
	}
	return &x509.Certificate{SerialNumber: serial, NotBefore: now.Add(-backdated), NotAfter: now.Add(valid), BasicConstraintsValid: true}
}

func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}
