package secure

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// A token is tokenPrefix, the name of its cluster, "_" and tokenBytes random bytes, both in hex. So
// it needs no quoting in URLs and shells, and its owner knows to which nodes it may be shown.
const (
	tokenPrefix = "holdfast_"
	tokenBytes  = 32
	// maxTokenFile bounds what is read of a file.
	maxTokenFile = 4 << 10
)

// NewToken returns a new token for a cluster.
func NewToken(cluster string) string {
	secret := make([]byte, tokenBytes)
	_, _ = rand.Read(secret) // it never fails
	return fmt.Sprintf("%s%x_%x", tokenPrefix, cluster, secret)
}

// HashToken returns what a cluster keeps of a token. A quick hash is enough for 256 random bits.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return string(sum[:])
}

// ClusterOfToken returns the cluster that a token names; ok is false if the text is no token.
func ClusterOfToken(token string) (cluster string, ok bool) {
	rest, ok := strings.CutPrefix(token, tokenPrefix)
	first, second, _ := strings.Cut(rest, "_")
	name, nameErr := hex.DecodeString(first)
	secret, err := hex.DecodeString(second)
	return string(name), ok && nameErr == nil && err == nil && len(name) > 0 && len(secret) == tokenBytes
}

// readToken reads a file with a token, also as PowerShell saves it.
func readToken(path string) (token, cluster string, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", "", err
	}
	defer f.Close()
	data, err := io.ReadAll(transform.NewReader(io.LimitReader(f, maxTokenFile), unicode.BOMOverride(transform.Nop)))
	if err != nil {
		return "", "", err
	}
	token = strings.TrimSpace(string(data))
	cluster, ok := ClusterOfToken(token)
	if !ok {
		return "", "", fmt.Errorf("%s has no token: it must have only the line that `holdfast access token` printed", path)
	}
	return token, cluster, nil
}

// LoadCaller is Load if tokenFile is empty. Otherwise the caller proves who it is with the token in
// that file, and dir only needs the authorities. Its Identity has nothing but the cluster.
func LoadCaller(dir, tokenFile string) (*Credentials, error) { return load(dir, tokenFile, nil) }

// Token returns the caller's token as its file has it now, "" if it has a certificate.
func (c *Credentials) Token() string {
	if c.tokenFile == "" {
		return ""
	}
	l := c.loaded.Load()
	if token, cluster, err := readToken(c.tokenFile); err == nil && cluster == l.identity.Cluster {
		return token
	}
	return l.token // SEC-3
}
