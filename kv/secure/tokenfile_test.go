package secure

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// tokenCaller returns credentials whose token file is not written or loaded yet, and a function
// that writes the file at the time of the test's clock.
func tokenCaller(t *testing.T) (*Credentials, func(string)) {
	path := filepath.Join(t.TempDir(), "token")
	return &Credentials{tokenFile: path}, func(text string) {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		require.NoError(t, os.Chtimes(path, time.Now(), time.Now()))
	}
}

// While its file is unusable, a client uses the newest token that it has read. When that token is
// rejected, the client waits for the next one, but not forever.
func TestTokenFileMayBeUnusableWhileItIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, write := tokenCaller(t)
		write(NewToken("c"))
		_, _, err := c.tokens.load(c.tokenFile)
		require.NoError(t, err)
		for _, unusable := range []func(){
			func() { write("") },
			func() { write(NewToken("c")[:30]) },
			func() { write(NewToken("another cluster")) },
			func() { require.NoError(t, os.Remove(c.tokenFile)) },
		} {
			token, next := NewToken("c"), NewToken("c")
			write(token)
			require.Equal(t, token, c.Token())
			unusable()
			require.Equal(t, token, c.Token())
			time.AfterFunc(tokenReplaceWait*2/3+time.Millisecond, func() { write(next) })
			require.True(t, c.AwaitToken(t.Context(), token))
			require.Equal(t, next, c.Token())
		}

		began := time.Now()
		require.False(t, c.AwaitToken(t.Context(), c.Token()), "the file has the rejected token")
		require.Zero(t, time.Since(began))
		write("")
		for range 3 {
			require.False(t, c.AwaitToken(t.Context(), c.Token()))
		}
		require.Equal(t, tokenReplaceWait, time.Since(began))
	})
}

// A starting client waits for a token file that is being written, and for no other.
func TestStartingClientWaitsOnlyForAFileThatIsBeingWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		token := NewToken("c")
		for _, written := range []int{0, 4, 30} {
			c, write := tokenCaller(t)
			write(token[:written])
			time.AfterFunc(time.Second+time.Millisecond, func() { write(token) })
			got, _, err := c.tokens.load(c.tokenFile)
			require.NoError(t, err)
			require.Equal(t, token, got)
		}
		failsAfter := func(text string, age time.Duration) time.Duration {
			c, write := tokenCaller(t)
			write(text)
			time.Sleep(age)
			began := time.Now()
			_, _, err := c.tokens.load(c.tokenFile)
			require.ErrorContains(t, err, "has no token")
			return time.Since(began)
		}
		require.Zero(t, failsAfter("my password", 0))
		require.Zero(t, failsAfter("", time.Minute))
		require.Equal(t, tokenStartWait, failsAfter("", 0))
	})
}
