package loopback

import (
	"errors"
	"net"
	"net/http"
	"strings"
)

// OwnFiles are the Content-Security-Policy directives for a page that loads only files and data
// from its own server.
const OwnFiles = "style-src 'self'; script-src 'self'; connect-src 'self'; frame-ancestors 'none'"

// ErrForeign is the error for a request whose host is not a loopback address.
var ErrForeign = errors.New("only this machine is allowed: use 127.0.0.1 or localhost")

// Guard passes requests without a loopback host to reject. It also sets a Content-Security-Policy
// that allows only data URLs for images, and the given source directives.
func Guard(sources string, next http.Handler, reject http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := w.Header()
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Referrer-Policy", "no-referrer")
		header.Set("Cache-Control", "no-cache")
		header.Set("Content-Security-Policy", "default-src 'none'; "+sources+"; img-src data:; base-uri 'none'; form-action 'none'")
		if !isLocal(r.Host) {
			reject(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isLocal reports whether a host, with or without a port, is this machine.
func isLocal(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
