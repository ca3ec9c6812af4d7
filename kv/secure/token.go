package secure

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// A token is tokenPrefix, the name of its cluster, "_" and tokenBytes random bytes, both in hex. So
// it needs no quoting in URLs and shells, and its owner knows to which nodes it may be shown.
const (
	tokenPrefix = "holdfast_"
	tokenBytes  = 32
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
