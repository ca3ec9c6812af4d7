package service

import (
	"log/slog"
	"sync"
	"time"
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

	mu sync.Mutex
	// An overload slows down all requests, and they must not hide the expensive ones that cause it.
	slow, expensive lineBudget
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
	message, budget := "slow request", &l.slow
	if bytes >= expensiveBytes {
		message, budget = "expensive request", &l.expensive
	}
	l.mu.Lock()
	omitted, ok := budget.take(time.Now())
	l.mu.Unlock()
	if !ok {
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
	if omitted > 0 {
		attrs = append(attrs, "omitted", omitted)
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

// lineBudget counts the lines of the current window, and those omitted since the last one.
type lineBudget struct {
	since          time.Time
	lines, omitted int
}

// take reports whether there is room for a line, and how many were omitted before it.
func (b *lineBudget) take(now time.Time) (omitted int, ok bool) {
	if now.Sub(b.since) >= logWindow {
		b.since = now
		b.lines = 0
	}
	if b.lines == linesPerWindow {
		b.omitted++
		return 0, false
	}
	b.lines++
	omitted = b.omitted
	b.omitted = 0
	return omitted, true
}

// RequestLog returns Config.RequestLog. The service may be nil.
func (s *Service) RequestLog() *RequestLog {
	if s == nil {
		return nil
	}
	return s.cfg.RequestLog
}
