package secure

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// A token file is often replaced by a redirection, which leaves it empty or incomplete until the
// command has printed the new token.
const (
	// maxTokenFile bounds what is read of a file.
	maxTokenFile = 4 << 10
	// tokenStartWait is how long after its last modification a starting client waits for an
	// incomplete file. A file that was left incomplete earlier is an error at once.
	tokenStartWait = 5 * time.Second
	// tokenReplaceWait is how long a running client whose token was rejected waits for an unusable
	// file to get a new token.
	tokenReplaceWait = time.Minute
	// tokenPollInterval is how often the file is read during both waits.
	tokenPollInterval = 50 * time.Millisecond
)

// LoadClient is Load if tokenFile is empty. Otherwise the client authenticates with the token in
// that file, and dir only needs CAFile. Its Identity then has only the cluster.
func LoadClient(dir, tokenFile string) (*Credentials, error) { return load(dir, tokenFile, nil) }

// Token returns the token that is in the client's file now or, while the file is unusable, the last
// token that was. It returns "" if the client has a certificate.
func (c *Credentials) Token() string {
	if c.tokenFile == "" {
		return ""
	}
	token, _ := c.tokens.current(c.tokenFile)
	return token
}

// AwaitToken is called after a node has rejected a token. It reports whether the file has another
// token to try. If the file is unusable, it is probably being replaced, and AwaitToken waits for
// it.
func (c *Credentials) AwaitToken(ctx context.Context, rejected string) bool {
	if c.tokenFile == "" {
		return false
	}
	for {
		token, settled := c.tokens.current(c.tokenFile)
		if token != rejected {
			return true
		}
		if settled || c.tokens.waitedTooLong() {
			return false
		}
		if !sleep.For(ctx, tokenPollInterval) {
			return false
		}
	}
}

// tokenCache remembers the last valid content of a token file (SEC-3).
type tokenCache struct {
	mu             sync.Mutex
	token, cluster string
	// readOnce is set for a pipe, which cannot be read again.
	readOnce bool
	// waitingSince is when AwaitToken began to wait. It is zero while the file is usable.
	waitingSince time.Time
}

// load returns the token and its cluster. Only the first call reads the file, and can fail.
func (t *tokenCache) load(path string) (token, cluster string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for began := time.Now(); t.token == ""; time.Sleep(tokenPollInterval) {
		text, info, err := readTokenFile(path)
		if err != nil {
			return "", "", err
		}
		if cluster, ok := ClusterOfToken(text); ok {
			t.token, t.cluster, t.readOnce = text, cluster, !info.Mode().IsRegular()
			break
		}
		incomplete := strings.HasPrefix(tokenPrefix, text) || strings.HasPrefix(text, tokenPrefix)
		if !incomplete || !info.Mode().IsRegular() || max(time.Since(info.ModTime()), time.Since(began)) >= tokenStartWait {
			return "", "", fmt.Errorf("%s has no token: it must have only the line that `holdfast access token` printed", path)
		}
	}
	return t.token, t.cluster, nil
}

// current reads the file again, and returns the newest valid token. settled is false if the file
// has no token for the cluster at present.
func (t *tokenCache) current(path string) (token string, settled bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.readOnce {
		return t.token, true
	}
	text, _, err := readTokenFile(path)
	if cluster, ok := ClusterOfToken(text); err != nil || !ok || cluster != t.cluster {
		return t.token, false
	}
	t.token, t.waitingSince = text, time.Time{}
	return t.token, true
}

// waitedTooLong reports whether calls have waited for tokenReplaceWait. All calls share that time,
// so that a file that stays unusable does not delay each of them.
func (t *tokenCache) waitedTooLong() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waitingSince.IsZero() {
		t.waitingSince = time.Now()
	}
	return time.Since(t.waitingSince) >= tokenReplaceWait
}

// readTokenFile returns the text of a token file, also as PowerShell saves it.
func readTokenFile(path string) (string, os.FileInfo, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(transform.NewReader(io.LimitReader(f, maxTokenFile), unicode.BOMOverride(transform.Nop)))
	if err != nil {
		return "", nil, err
	}
	info, err := f.Stat()
	return strings.TrimSpace(string(data)), info, err
}
