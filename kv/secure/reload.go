package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// RefreshEvery is the interval at which the files are checked for changes.
	RefreshEvery = 5 * time.Second
	// earlyEvery is the shortest interval between checks that incoming connections cause.
	earlyEvery = 250 * time.Millisecond
	// settleTime is how long changed files must stay the same before they are used, so that a copy
	// in progress is not mistaken for its result. settleTries bounds the wait.
	settleTime  = 20 * time.Millisecond
	settleTries = 5
)

var errUnrelated = errors.New("they belong to an unrelated CA, which the other nodes and clients may not trust: " +
	"add the new CA to " + CAFile + " everywhere before renewing certificates, or restart to switch at once")

// reloader is the state of reloading the files (SEC-3).
type reloader struct {
	// lock is held during a reload, which may sleep. It guards the next two fields.
	lock chan struct{}
	// seen are the files that were read last, whether or not they are in use.
	seen files
	// unrelated holds the files on disk if errUnrelated is all that is wrong with them.
	unrelated *loaded

	// failure is why the files on disk are not in use, or nil. Each reason is logged once.
	failure atomic.Pointer[string]
	// early is the time of the last refreshEarly.
	early atomic.Pointer[time.Time]
}

// Refresh reloads the files if they have changed, and closes the connections that are no longer
// trusted. It runs before each outgoing connection, and every RefreshEvery while any connection is
// open. A node also calls it regularly. It does not wait for SIGHUP, because that signal must still
// end a process whose terminal is closed.
func (c *Credentials) Refresh() {
	c.reloader.lock <- struct{}{}
	c.reload()
	<-c.reloader.lock
	c.reviewConns()
}

// refreshEarly is Refresh for a handshake that is about to fail. Anybody can cause such handshakes,
// so their rate must not determine how often the files are read.
func (c *Credentials) refreshEarly() {
	now := time.Now()
	last := c.reloader.early.Load()
	if (last == nil || now.Sub(*last) >= earlyEvery) && c.reloader.early.CompareAndSwap(last, &now) {
		c.Refresh()
	}
}

// ReloadFailed reports whether the files on disk were rejected, so that older ones are in use.
func (c *Credentials) ReloadFailed() bool { return c.ReloadFailure() != "" }

// ReloadFailure returns why the files on disk were rejected, or "".
func (c *Credentials) ReloadFailure() string {
	if why := c.reloader.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// reload uses the files on disk if they are acceptable. Rejected files are tried again each time,
// because a certificate may become valid. The caller holds the lock.
func (c *Credentials) reload() {
	current, now := c.loaded.Load(), time.Now()
	c.reloader.unrelated = nil
	f, err := c.readFiles()
	if err == nil && f == current.files && (current.chain == nil || current.check(now) == nil) {
		c.report(nil)
		return
	}
	if err == nil && f != current.files && f != c.reloader.seen {
		f, err = c.settle(f)
	}
	if err != nil {
		c.report(err)
		return
	}
	c.reloader.seen = f
	next, err := c.successor(current, f)
	if f == current.files {
		// The certificate in use is out of date, but another path to a CA may have become valid.
		if err == nil {
			c.loaded.Store(next)
		}
		c.report(nil)
		return
	}
	if errors.Is(err, errUnrelated) {
		c.reloader.unrelated = next
	}
	c.report(err)
	if err == nil {
		c.use(next)
		return
	}
	// A bad certificate must not hold up a change of the CAs that suits the certificate in use.
	kept := files{cas: f.cas, revoked: f.revoked, certificate: current.files.certificate, key: current.files.key}
	if kept != current.files && kept != f {
		if next, err := c.successor(current, kept); err == nil {
			c.use(next)
		}
	}
}

// settle reads the files until they have stopped changing.
func (c *Credentials) settle(f files) (files, error) {
	for range settleTries {
		time.Sleep(settleTime)
		again, err := c.readFiles()
		if err != nil || again == f {
			return again, err
		}
		f = again
	}
	return f, errors.New("they keep changing")
}

// successor parses files, and returns an error if they must not replace the current credentials.
func (c *Credentials) successor(current *loaded, f files) (*loaded, error) {
	next, err := c.parse(f)
	if err != nil {
		return nil, err
	}
	if next.identity != current.identity {
		return nil, fmt.Errorf("they name %s", next.identity.Mismatch(current.identity))
	}
	now := time.Now()
	if err := next.check(now); err != nil {
		return nil, err
	}
	// A foreign CA cannot split the cluster, and whoever replaces it wants its clients locked out.
	if !c.foreign && current.check(now) == nil && !related(current, next, now) {
		return next, errUnrelated
	}
	return next, nil
}

// related reports whether next can follow current in a renewal, or in a step of a CA rotation.
func related(current, next *loaded, now time.Time) bool {
	if current.chain == nil {
		return current.cas.overlaps(next.cas, now)
	}
	return current.cas.trusts(next.chain, now) || next.cas.trusts(current.chain, now)
}

// report records whether the files on disk are acceptable.
func (c *Credentials) report(err error) {
	switch {
	case err == nil:
		c.reloader.failure.Store(nil)
	case err.Error() != c.ReloadFailure():
		c.reloader.failure.Store(new(err.Error()))
		c.log.Error("the new files in the TLS directory cannot be used; the previous ones stay in use", "directory", c.dir, "error", err)
	}
}

func (c *Credentials) use(next *loaded) {
	c.loaded.Store(next)
	if c.tokenFile == "" {
		c.log.Info("certificates were renewed", "directory", c.dir, "expires", next.validity.Until, "trusted_cas", len(next.cas.Certificates))
	}
}

// follow switches to files from an unrelated CA if they accept a chain that the current ones have
// rejected. The other side has then moved to that CA, as when this process slept through a
// rotation. follow reports whether it switched.
func (c *Credentials) follow(chain []*x509.Certificate, usage x509.ExtKeyUsage) bool {
	c.reloader.lock <- struct{}{}
	defer func() { <-c.reloader.lock }()
	next, now := c.reloader.unrelated, time.Now()
	if next == nil || len(chain) == 0 || next.check(now) != nil {
		return false
	}
	if _, err := next.cas.Verify(chain, now, usage); err != nil {
		return false
	}
	if is, err := IdentityOf(chain[0]); err != nil || is.Cluster != next.identity.Cluster {
		return false
	}
	c.reloader.unrelated = nil
	c.report(nil)
	c.use(next)
	return true
}
