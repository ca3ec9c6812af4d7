package bridge

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const (
	serviceName = "holdfast.HTTP"
	// Methods followed by the class of a plain request is the full method of its call.
	Methods = "/" + serviceName + "/"
	// OtherClass is the class of the requests that have no other.
	OtherClass = "other"
	// MaxMessage bounds the messages of such a call.
	MaxMessage = maxPayload + 16
	// fieldsKey is the metadata with the header fields. Each value is a name, a space and a value.
	fieldsKey = "http"
	// linger is how long a finished response waits for the end of its request. gRPC resets a stream
	// whose request is still open, and curl 7 then discards the response.
	linger = 250 * time.Millisecond
)

// Register serves the plain requests of each Conn with the Handler and the ReadTimeout of an HTTP
// server. If the last element of a request's path is among classes, its call has a method of that
// name, and can so have limits of its own. The gRPC server must encode messages as dial.Codec does.
func Register(server grpc.ServiceRegistrar, with *http.Server, classes []string) {
	desc := &grpc.ServiceDesc{ServiceName: serviceName}
	for _, class := range append([]string{OtherClass}, classes...) {
		desc.Streams = append(desc.Streams, grpc.StreamDesc{
			StreamName: class, ServerStreams: true, ClientStreams: true,
			Handler: func(_ any, stream grpc.ServerStream) error { return serve(stream, with) },
		})
	}
	server.RegisterService(desc, nil)
}

// IsPlain reports whether a call stands for a plain request.
func IsPlain(ctx context.Context) bool {
	method, _ := grpc.Method(ctx)
	return strings.HasPrefix(method, Methods)
}

func serve(stream grpc.ServerStream, with *http.Server) error {
	body, arriving := io.Pipe()
	received := make(chan struct{})
	go func() {
		defer close(received)
		arriving.CloseWithError(receiveBody(stream, arriving))
	}()
	w := &responseWriter{stream: stream, body: body, header: http.Header{}}
	w.readTimer = time.AfterFunc(with.ReadTimeout, func() { arriving.CloseWithError(os.ErrDeadlineExceeded) })
	defer w.readTimer.Stop()
	if r, err := requestOf(stream.Context(), body); err != nil {
		http.Error(w, "the path of the request is invalid", http.StatusBadRequest)
	} else {
		w.omitsBody = r.Method == http.MethodHead
		with.Handler.ServeHTTP(w, r)
	}
	w.WriteHeader(http.StatusOK)
	_ = body.Close() // it does not fail
	select {
	case <-received:
	case <-time.After(linger):
	}
	return w.err
}

// receiveBody copies the body of a request. It returns io.EOF if that is complete.
func receiveBody(stream grpc.ServerStream, to io.Writer) error {
	for {
		piece := &wrapperspb.BytesValue{}
		if err := stream.RecvMsg(piece); err != nil {
			return err
		}
		_, _ = to.Write(piece.Value) // what the handler has left unread is discarded
	}
}

func requestOf(ctx context.Context, body io.ReadCloser) (r *http.Request, err error) {
	r = &http.Request{Proto: "HTTP/2.0", ProtoMajor: 2, Header: http.Header{}, Body: body, ContentLength: -1}
	for _, field := range metadata.ValueFromIncomingContext(ctx, fieldsKey) {
		switch name, value, _ := strings.Cut(field, " "); name {
		case ":method":
			r.Method = value
		case ":path":
			r.RequestURI = value
		case ":authority":
			r.Host = value
		case ":scheme":
		default:
			r.Header.Add(name, value)
		}
	}
	r.URL, err = url.ParseRequestURI(r.RequestURI)
	return r.WithContext(ctx), err
}

// responseWriter implements http.ResponseWriter on a call. It has no buffer, since gRPC has one.
type responseWriter struct {
	stream grpc.ServerStream
	header http.Header
	// body is the request body, and readTimer ends it.
	body                             io.Reader
	readTimer                        *time.Timer
	responded, omitsBody, fullDuplex bool
	// err is the first failure to send.
	err error
}

// Header implements http.ResponseWriter.
func (w *responseWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *responseWriter) WriteHeader(code int) {
	if w.responded {
		return
	}
	w.responded = true
	if !w.fullDuplex {
		// A client that sees an error status stops sending, and never ends its request (see linger).
		_, _ = io.Copy(io.Discard, w.body)
	}
	w.header.Del("Connection") // HTTP/2 forbids it
	fields := []string{":status " + strconv.Itoa(code)}
	for name, values := range w.header {
		for _, value := range values {
			fields = append(fields, strings.ToLower(name)+" "+value)
		}
	}
	w.err = w.stream.SendHeader(metadata.MD{fieldsKey: fields})
}

// Write implements http.ResponseWriter. It sends small pieces, so that it blocks before gRPC has
// copied much for a client that does not read.
func (w *responseWriter) Write(b []byte) (int, error) {
	if !w.responded && w.header.Get("Content-Type") == "" {
		w.header.Set("Content-Type", http.DetectContentType(b))
	}
	w.WriteHeader(http.StatusOK)
	for piece := range slices.Chunk(b, maxPayload-messageHeaderBytes) {
		if w.err == nil && !w.omitsBody {
			w.err = w.stream.SendMsg(rawMessage(piece))
		}
	}
	if w.err != nil {
		return 0, w.err
	}
	return len(b), nil
}

// FlushError serves http.ResponseController.
func (w *responseWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	return w.err
}

// EnableFullDuplex serves http.ResponseController.
func (w *responseWriter) EnableFullDuplex() error {
	w.fullDuplex = true
	return nil
}

// SetReadDeadline serves http.ResponseController.
func (w *responseWriter) SetReadDeadline(deadline time.Time) error {
	if deadline.IsZero() {
		w.readTimer.Stop()
	} else {
		w.readTimer.Reset(time.Until(deadline))
	}
	return nil
}

// rawMessage is a message that dial.Codec sends as it is.
type rawMessage []byte

func (m rawMessage) SizeVT() int                                     { return len(m) }
func (m rawMessage) MarshalToSizedBufferVT(into []byte) (int, error) { return copy(into, m), nil }
func (rawMessage) UnmarshalVT([]byte) error                          { return http.ErrNotSupported }
