package secure

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// A token consists of tokenPrefix, the name of its cluster, "_", and tokenBytes random bytes. The
// name and the random bytes are in hex, so a token needs no quoting in URLs and shells. The name
// tells a client which nodes it may send the token to.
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

// HashToken returns the hash that a cluster stores for a token. A fast hash is enough for 256
// random bits.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return string(sum[:])
}

// ClusterOfToken returns the cluster that a token names; ok is false if the text is not a token.
func ClusterOfToken(token string) (cluster string, ok bool) {
	rest, ok := strings.CutPrefix(token, tokenPrefix)
	first, second, _ := strings.Cut(rest, "_")
	name, nameErr := hex.DecodeString(first)
	secret, err := hex.DecodeString(second)
	return string(name), ok && nameErr == nil && err == nil && len(name) > 0 && len(secret) == tokenBytes
}
