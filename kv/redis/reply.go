package redis

import (
	"bytes"
	"errors"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

// bulkOverhead bounds the framing of a string in a reply.
const bulkOverhead = 16

// reply is the encoded reply to one command.
type reply struct {
	data    []byte
	version resp.Version
	// tooBusy is set if the reply is service.ErrTooBusy.
	tooBusy bool
}

func (r *reply) ok()              { r.data = resp.AppendSimple(r.data, "OK") }
func (r *reply) text(text string) { r.data = resp.AppendSimple(r.data, text) }
func (r *reply) fail(text string) { r.data = resp.AppendError(r.data, text) }
func (r *reply) number(n int64)   { r.data = resp.AppendInt(r.data, n) }
func (r *reply) null()            { r.data = r.version.AppendNull(r.data) }
func (r *reply) array(n int)      { r.data = resp.AppendArray(r.data, n) }

func (r *reply) bulk(data []byte) {
	if r.data == nil {
		r.data = make([]byte, 0, len(data)+bulkOverhead)
	}
	r.data = resp.AppendBulk(r.data, data)
}

func (r *reply) isUnavailable() bool { return bytes.HasPrefix(r.data, []byte("-"+unavailable)) }

func (r *reply) boolean(is bool) {
	if is {
		r.number(1)
	} else {
		r.number(0)
	}
}

// value appends a value, or null for a key that does not exist.
func (r *reply) value(it *client.ItemResult) {
	if it.Found {
		r.bulk(it.Value)
	} else {
		r.null()
	}
}

// outcome appends the error reply for an operation that did not succeed (REDIS-2).
func (r *reply) outcome(err error) {
	failure := service.Classify(err, nil)
	if _, explained := errors.AsType[*service.Error](err); failure.Code == service.Unknown && !explained {
		failure = errUnknown
	}
	r.tooBusy = failure == service.ErrTooBusy
	r.fail(errorText(failure))
}

var errUnknown = service.Errorf(service.Unknown, "the write may be applied, now or later, or never: read the key")

// errorText returns the error reply for a failure, or "" for nil.
func errorText(failure *service.Error) string {
	if failure == nil {
		return ""
	}
	if errors.Is(failure, client.ErrNoSpace) {
		return "OOM command not allowed: " + failure.Message
	}
	switch failure.Code {
	case service.Unknown:
		return "UNKNOWN " + failure.Message
	case service.Unavailable, service.Overloaded:
		return unavailable + failure.Message
	case service.Denied:
		return "NOPERM " + failure.Message
	case service.Unauthenticated:
		return "NOAUTH " + failure.Message
	default:
		return "ERR " + failure.Message
	}
}

// unavailable begins the reply to a command that failed for a temporary reason.
const unavailable = "UNAVAILABLE not applied: "

// isInvalid reports whether the store rejects a request in this form, for example as too large.
func isInvalid(err error) bool {
	return errors.Is(err, client.ErrInvalid) && !errors.Is(err, client.ErrNoSpace)
}
