package etcdtest

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// CA issues certificates as kubeadm does. They all share its key, since RSA keys are slow to make.
type CA struct {
	// Lifetime applies to the certificates that are issued next.
	Lifetime time.Duration

	key  crypto.Signer
	root *x509.Certificate
}

// NewCA returns a CA. It panics if the key cannot sign certificates.
func NewCA(key crypto.Signer) *CA {
	ca := &CA{Lifetime: 365 * 24 * time.Hour, key: key}
	ca.root = &x509.Certificate{Subject: pkix.Name{CommonName: "etcd-ca"}, IsCA: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	ca.root = ca.sign(ca.root)
	return ca
}

func (ca *CA) sign(template *x509.Certificate) *x509.Certificate {
	template.NotBefore = time.Now().Add(-time.Hour)
	template.NotAfter = time.Now().Add(ca.Lifetime)
	template.BasicConstraintsValid = true
	der, signErr := x509.CreateCertificate(rand.Reader, template, ca.root, ca.key.Public(), ca.key)
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		panic(errors.Join(signErr, err))
	}
	return cert
}

// Client returns the certificate of a client.
func (ca *CA) Client(name string, uris ...*url.URL) tls.Certificate {
	cert := ca.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name, Organization: []string{"system:masters"}}, URIs: uris,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	return tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: ca.key}
}

// Revoke returns a list of revoked certificates in DER format.
func (ca *CA) Revoke(certificates ...tls.Certificate) ([]byte, error) {
	list := &x509.RevocationList{Number: big.NewInt(1)}
	for _, c := range certificates {
		cert, err := x509.ParseCertificate(c.Certificate[0])
		if err != nil {
			return nil, err
		}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: cert.SerialNumber, RevocationTime: time.Now()})
	}
	return x509.CreateRevocationList(rand.Reader, list, ca.root, ca.key)
}

// WriteDir fills a directory like kubeadm's pki/etcd.
func (ca *CA) WriteDir(dir string) error {
	server := ca.sign(&x509.Certificate{Subject: pkix.Name{CommonName: "etcd"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	der, err := x509.MarshalPKCS8PrivateKey(ca.key)
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	for name, content := range map[string][]byte{
		"ca.crt": secure.EncodeCertificates(ca.root), "ca.key": key, "server.crt": secure.EncodeCertificates(server), "server.key": key,
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return err
}

// WithTLS wraps open with TLS up to a version. It accepts any server, so that a test sees what the
// server decides about the client.
func WithTLS(open dial.Func, version uint16, certificates ...tls.Certificate) dial.Func {
	return func(ctx context.Context, address string) (net.Conn, error) {
		raw, err := open(ctx, address)
		if err != nil {
			return nil, err
		}
		conn := tls.Client(raw, &tls.Config{MaxVersion: version, Certificates: certificates, InsecureSkipVerify: true})
		if err := conn.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(err, raw.Close())
		}
		return conn, nil
	}
}
