package service

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/ratelimit"
)

const (
	// A request is slow from slowRequest on. It is expensive if it has moved expensiveBytes.
	slowRequest    = 500 * time.Millisecond
	expensiveBytes = 4 << 20
	// Each logWindow has room for linesPerWindow slow requests, and as many expensive ones.
	logWindow      = 10 * time.Second
	linesPerWindow = 5
	// loggedKeyBytes is the length at which a key is cut off.
	loggedKeyBytes = 256
)

// RequestLog logs slow and expensive requests at a bounded rate, and changes to keyspaces. It never
// sees a value. A nil *RequestLog logs nothing.
type RequestLog struct {
	log *slog.Logger

	// lines are counted by message. An overload slows down all requests, and they must not hide the
	// expensive ones that cause it.
	lines ratelimit.Counter[string]
	// These count the requests that were omitted since the last line of their kind.
	omittedSlow, omittedExpensive atomic.Int64
}

// NewRequestLog returns a log that writes to log.
func NewRequestLog(log *slog.Logger) *RequestLog { return &RequestLog{log: log} }

// Requester says who has sent a request.
type Requester struct {
	Address string
	Caller  Caller
}

func (r *Requester) attributes() []any {
	attrs := []any{"client", r.Address}
	if name := r.Caller.Identity().Name; name != "" {
		attrs = append(attrs, "user", name)
	}
	return attrs
}

// LoggedRequest describes a request that has ended.
type LoggedRequest struct {
	Requester
	// Method is what the client's API calls the request, and Outcome what it calls the result.
	Method, Outcome string
	Keyspace        string
	// Key is the first key of the request. End is the end of its range, if it has one.
	Key, End []byte
}

// Finished logs a request if it was slow or expensive. bytes is the size of the request and its
// results. describe is only called for a request that is logged.
func (l *RequestLog) Finished(took time.Duration, bytes int, describe func() LoggedRequest) {
	if l == nil || took < slowRequest && bytes < expensiveBytes {
		return
	}
	message, omitted := "slow request", &l.omittedSlow
	if bytes >= expensiveBytes {
		message, omitted = "expensive request", &l.omittedExpensive
	}
	if !l.lines.Allow(message, linesPerWindow, logWindow, time.Now()) {
		omitted.Add(1)
		return
	}
	r := describe()
	attrs := []any{"method", r.Method}
	if r.Keyspace != "" {
		attrs = append(attrs, "keyspace", r.Keyspace)
	}
	if len(r.Key)+len(r.End) > 0 {
		attrs = append(attrs, "key", shortened(r.Key))
	}
	if len(r.End) > 0 {
		attrs = append(attrs, "range_end", shortened(r.End))
	}
	attrs = append(attrs, "bytes", bytes, "took", took.Round(time.Millisecond), "outcome", r.Outcome)
	attrs = append(attrs, r.attributes()...)
	if count := omitted.Swap(0); count > 0 {
		attrs = append(attrs, "omitted", count)
	}
	l.log.Info(message, attrs...)
}

// Changed logs what an operator has done to a keyspace.
func (l *RequestLog) Changed(message, keyspace string, by Requester, attrs ...any) {
	if l != nil {
		l.log.With("keyspace", keyspace).Info(message, append(attrs, by.attributes()...)...)
	}
}

func shortened(key []byte) string {
	if len(key) > loggedKeyBytes {
		return string(key[:loggedKeyBytes]) + "..."
	}
	return string(key)
}

// RequestLog returns Config.RequestLog. The service may be nil.
func (s *Service) RequestLog() *RequestLog {
	if s == nil {
		return nil
	}
	return s.cfg.RequestLog
}
