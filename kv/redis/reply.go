package redis

import (
	"bytes"
	"errors"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// bulkOverhead bounds the framing of a string in a reply.
const bulkOverhead = 16

// reply is the encoded reply to one command.
type reply struct {
	data    []byte
	version resp.Version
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
	var e *client.Error
	errors.As(err, &e)
	switch partial, isPartial := errors.AsType[*partialError](err); {
	case isPartial:
		r.fail("UNKNOWN " + partial.Error())
	case errors.Is(err, client.ErrOutcomeUnknown):
		r.fail("UNKNOWN the write may be applied, now or later, or never: read the key")
	case errors.Is(err, errNoMemory), errors.Is(err, errStopping), isTemporary(err):
		r.fail(unavailable + err.Error())
	case e == nil:
		r.fail("ERR " + err.Error())
	case errors.Is(err, client.ErrInvalid), errors.Is(err, client.ErrWrongCluster), errors.Is(err, client.ErrAccessDenied):
		r.fail("ERR " + reason(e))
	default:
		r.fail(unavailable + reason(e))
	}
}

// reason returns the cause of an error, without the text that the Go client adds for its own users.
func reason(e *client.Error) string { return strings.TrimPrefix(e.Cause.Error(), "holdfast: ") }

// unavailable begins the reply to a command that failed for a temporary reason.
const unavailable = "UNAVAILABLE not applied: "

func isInvalid(err error) bool { return errors.Is(err, client.ErrInvalid) }
