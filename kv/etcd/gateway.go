package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// jsonObjectBytes is about the least memory that an object in a message takes once it is decoded.
	jsonObjectBytes = 64
	// jsonExpansion is how much more memory than its text a message is assumed to take.
	jsonExpansion = 4
)

var jsonIn = protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 32}

// gateway returns the handler for HTTP.
func (sp *space) gateway() http.Handler {
	mux := http.NewServeMux()
	for _, m := range allMethods() {
		for path := range strings.FieldsSeq(m.paths) {
			for _, prefix := range []string{"/v3/", "/v3beta/"} {
				mux.HandleFunc(prefix+path, func(w http.ResponseWriter, r *http.Request) { sp.serveJSON(&m, w, r) })
			}
		}
	}
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, fmt.Appendf(nil, `{"etcdserver":%q,"etcdcluster":%[1]q,"storage":%[1]q}`, version))
	})
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") })
	mux.HandleFunc("GET /readyz", sp.serveReady)
	mux.HandleFunc("GET /health", sp.serveHealth)
	mux.HandleFunc("GET /metrics", sp.serveMetrics)
	return mux
}

// contextOf returns the context of a request, with its headers as the metadata of gRPC.
func contextOf(r *http.Request) context.Context {
	return metadata.NewIncomingContext(r.Context(), metadata.MD{
		"token": r.Header.Values("Grpc-Metadata-Token"), "authorization": r.Header.Values("Authorization"),
		"hasleader": r.Header.Values("Grpc-Metadata-Hasleader"),
	})
}

func (sp *space) serveJSON(m *method, w http.ResponseWriter, r *http.Request) {
	x := newJSONExchange(sp, w, r)
	defer x.close()
	x.readToEnd = m.waits
	ctx := contextOf(r)
	var err error
	switch {
	case r.Header.Get("Origin") != "":
		// Otherwise any web page could reach a loopback port through its visitor's browser.
		err = status.Error(codes.PermissionDenied, "requests from web pages are not served")
	case r.Method != http.MethodPost:
		err = status.Error(codes.Unimplemented, "Method Not Allowed")
	case m.refusal != "":
		err = m.refuse()
	case m.unary != nil:
		err = x.serveUnary(ctx, m)
	default:
		// An error means that the connection is closed, which the next read or write reports.
		_, _ = x.control.EnableFullDuplex(), x.control.SetReadDeadline(time.Time{})
		if err = sp.serveStream(ctx, m, x); err == nil {
			x.beginStream()
		}
	}
	if err == nil {
		return
	}
	x.fail(err, m.stream != nil)
	if m.stream == nil && r.ProtoMajor == 1 {
		x.skipRequest()
	}
}

// jsonExchange is an HTTP request and its response. As a stream, the body of each is a sequence of
// JSON messages.
type jsonExchange struct {
	space   *space
	w       http.ResponseWriter
	control *http.ResponseController
	// responded is set once the status line has been written.
	responded bool
	// readToEnd skips what follows the first message. Until the end of the body has been read,
	// package http neither notices that the client has left, nor lifts its read timeout.
	readToEnd bool

	// reading is held while the request is read, and guards the fields up to held.
	reading sync.Mutex
	body    io.Reader
	decoder *json.Decoder
	// size is how much of the current message has been read, and held counts its memory.
	size int
	held *service.Account
	// complete is set at the end of the body, and closed when the handler has returned.
	complete, closed atomic.Bool
}

func newJSONExchange(sp *space, w http.ResponseWriter, r *http.Request) *jsonExchange {
	x := &jsonExchange{space: sp, w: w, control: http.NewResponseController(w), body: r.Body, held: sp.newAccount()}
	x.decoder = json.NewDecoder(x)
	return x
}

// close interrupts a goroutine that is still reading the request, because that must not outlast the
// handler.
func (x *jsonExchange) close() {
	x.closed.Store(true)
	if !x.reading.TryLock() {
		if !x.complete.Load() {
			_ = x.control.SetReadDeadline(time.Now()) // it fails if the connection is closed
		}
		x.reading.Lock()
	}
	defer x.reading.Unlock()
	x.held.Resize(0)
}

// Read implements io.Reader for the decoder. It bounds the size of a message.
func (x *jsonExchange) Read(b []byte) (int, error) {
	n, err := x.body.Read(b[:min(len(b), allowance)])
	x.size += n
	switch {
	case x.size > x.space.cfg.Requests.maxJSON():
		return 0, errTooLarge
	case !x.held.Resize(max(jsonExpansion*x.size, int(x.held.Bytes()))): // the decoder keeps its buffer
		return 0, errOverloaded
	case err == io.EOF:
		x.complete.Store(true)
	}
	return n, err
}

// RecvMsg implements messages.
func (x *jsonExchange) RecvMsg(m any) error {
	x.reading.Lock()
	defer x.reading.Unlock()
	if x.closed.Load() {
		return context.Canceled
	}
	var text json.RawMessage
	x.size = 0
	err := x.decoder.Decode(&text)
	if err == nil && x.readToEnd {
		_, err = io.Copy(io.Discard, x)
	}
	if _, isStatus := status.FromError(err); err == io.EOF || err != nil && isStatus {
		return err
	}
	// Keys and values are base64, so they have no braces.
	if bytes.Count(text, []byte("{")) > x.space.cfg.Requests.maxElements()/jsonObjectBytes {
		return errTooLarge
	}
	if len(text) > allowance { // many empty elements take far more memory than their text
		x.space.decoding.Lock()
		defer x.space.decoding.Unlock()
	}
	if err == nil {
		err = jsonIn.Unmarshal(text, m.(proto.Message))
	}
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "%.300s", err)
	}
	return nil
}

// serveUnary serves a call with one request, which may be empty, and one response.
func (x *jsonExchange) serveUnary(ctx context.Context, m *method) error {
	resp, err := x.space.serveUnary(ctx, m, func(req any) error {
		if err := x.RecvMsg(req); !errors.Is(err, io.EOF) {
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	from, _ := x.space.port.Origin(ctx, service.Caller{}, true)
	writeJSON(x.w, http.StatusOK, nil)
	out := &jsonWriter{out: chargedWriter{x.w, from.Conn}}
	out.response(resp)
	out.flush()
	if out.err != nil {
		x.responded = true // The client is probably gone. Otherwise it must not get well-formed text.
	}
	return out.err
}

// chargedWriter charges a connection for each piece of a response's text. The response has been
// charged with its own size, and the text is longer. Writing it would use up that charge while the
// response still has its memory, which is instead released when the request ends.
type chargedWriter struct {
	w    io.Writer
	conn service.Conn
}

func (c chargedWriter) Write(piece []byte) (int, error) {
	c.conn.AddUnsent(len(piece))
	return c.w.Write(piece)
}

// SendMsg implements messages. Each message is one line and one chunk, which clients rely on.
func (x *jsonExchange) SendMsg(m any) error {
	const framing = 256
	out := &jsonWriter{text: make([]byte, 0, framing+base64.StdEncoding.EncodedLen(proto.Size(m.(proto.Message))))}
	out.text = append(out.text, `{"result":`...)
	out.response(m)
	if out.err != nil {
		return out.err
	}
	out.text = append(out.text, "}\n"...)
	held := x.space.newAccount()
	held.Add(int64(cap(out.text)))
	defer held.Resize(0)
	x.beginStream()
	if _, err := x.w.Write(out.text); err != nil {
		return err
	}
	return x.control.Flush()
}

// beginStream writes the status line of a stream, unless that has happened.
func (x *jsonExchange) beginStream() {
	if !x.responded {
		x.responded = true
		x.closeIfUnread()
		writeJSON(x.w, http.StatusOK, nil)
	}
}

// closeIfUnread keeps the connection from being reused if the request may still be arriving. With
// full duplex, package http does not skip the rest of a request.
func (x *jsonExchange) closeIfUnread() {
	if !x.complete.Load() {
		x.w.Header().Set("Connection", "close")
	}
}

// skipRequest sends a complete response, and then discards the rest of the request, until the read
// timeout of the port. Closing a connection with unread input resets it, so a client that is still
// sending would not get the response.
func (x *jsonExchange) skipRequest() {
	if x.complete.Load() {
		return
	}
	x.held.Resize(0)
	// An error means that the client is gone or too slow.
	if x.control.EnableFullDuplex() == nil && x.control.Flush() == nil {
		_, _ = io.Copy(io.Discard, x.body)
	}
}

// fail ends the response with an error. Clients read its text from "message" or, if they were
// written for etcd 3.5, from "error".
func (x *jsonExchange) fail(err error, stream bool) {
	st := status.Convert(err)
	text := fmt.Appendf(nil, `{"error":%s,"code":%d,"message":%[1]s}`, quote(st.Message()), st.Code())
	if stream {
		text = fmt.Appendf(nil, `{"error":{"code":%d,"message":%s}}`+"\n", st.Code(), quote(st.Message()))
	}
	if x.responded {
		_, _ = x.w.Write(text) // the client may be gone
		return
	}
	x.closeIfUnread()
	x.w.Header().Set("Content-Length", strconv.Itoa(len(text))) // The client need not wait for skipRequest.
	writeJSON(x.w, httpStatusOf(err), text)
}

func httpStatusOf(err error) int {
	return cmp.Or(httpStatus[status.Code(err)], http.StatusInternalServerError)
}

// httpStatus has the status that etcd's gateway uses for each code.
var httpStatus = map[codes.Code]int{
	codes.InvalidArgument: http.StatusBadRequest, codes.FailedPrecondition: http.StatusBadRequest, codes.OutOfRange: http.StatusBadRequest,
	codes.Unauthenticated: http.StatusUnauthorized, codes.PermissionDenied: http.StatusForbidden, codes.NotFound: http.StatusNotFound,
	codes.ResourceExhausted: http.StatusTooManyRequests, codes.Unimplemented: http.StatusNotImplemented,
	codes.Unavailable: http.StatusServiceUnavailable, codes.DeadlineExceeded: http.StatusGatewayTimeout,
}

func quote(text string) []byte {
	quoted, _ := json.Marshal(text) // a string can always be encoded
	return quoted
}

func writeJSON(w http.ResponseWriter, code int, text []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(text) // the client may be gone
}
