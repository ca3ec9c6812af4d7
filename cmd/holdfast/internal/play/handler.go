package play

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
)

//go:embed page
var page embed.FS

// files maps URL patterns to the files of the page.
var files = map[string]loopback.File{
	"GET /{$}":          {Name: "page/page.html", Kind: "text/html; charset=utf-8"},
	"GET /dom.js":       {Name: "page/dom.js", Kind: "text/javascript; charset=utf-8"},
	"GET /recording.js": {Name: "page/recording.js", Kind: "text/javascript; charset=utf-8"},
	"GET /links.js":     {Name: "page/links.js", Kind: "text/javascript; charset=utf-8"},
	"GET /tables.js":    {Name: "page/tables.js", Kind: "text/javascript; charset=utf-8"},
	"GET /guide.js":     {Name: "page/guide.js", Kind: "text/javascript; charset=utf-8"},
	"GET /verdict.js":   {Name: "page/verdict.js", Kind: "text/javascript; charset=utf-8"},
	"GET /style.css":    {Name: "page/style.css", Kind: "text/css; charset=utf-8"},
	"GET /script.js":    {Name: "page/script.js", Kind: "text/javascript; charset=utf-8"},
	"GET /stage.js":     {Name: "page/stage.js", Kind: "text/javascript; charset=utf-8"},
	"GET /page.js":      {Name: "page/page.js", Kind: "text/javascript; charset=utf-8"},
}

// maxBody bounds a request: a script, perhaps with a plan.
const maxBody = 1 << 20

// Handler serves the page and executes its scripts. bug is nil for a program without one.
func Handler(bug *Bug) http.Handler {
	mux := http.NewServeMux()
	loopback.Files(mux, page, files)
	mux.HandleFunc("GET /bug", func(w http.ResponseWriter, _ *http.Request) { loopback.SendJSON(w, http.StatusOK, bug) })
	busy := make(chan struct{}, 1)
	mux.Handle("POST /run", respond(busy, execute))
	mux.Handle("POST /plan", respond(busy, makePlan))
	mux.Handle("POST /hunt", respond(busy, search))
	mux.Handle("POST /simplify", respond(busy, simplify))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		fail(w, http.StatusNotFound, fmt.Errorf("there is no %s %s here: open / in a browser", r.Method, r.URL.Path))
	})
	return guard(mux)
}

// guard rejects requests from elsewhere (PLAYCMD-1), and forbids the page to load anything from
// there (PLAYCMD-2).
func guard(next http.Handler) http.Handler {
	own := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Frame-Options", "DENY")
		if origin := r.Header.Get("Origin"); origin != "" && origin != "http://"+r.Host {
			fail(w, http.StatusForbidden, errors.New("cross-origin requests are not allowed: open this address directly"))
			return
		}
		next.ServeHTTP(w, r)
	}
	return loopback.Guard(loopback.OwnFiles, http.HandlerFunc(own), func(w http.ResponseWriter, _ *http.Request) {
		fail(w, http.StatusForbidden, loopback.ErrForeign)
	})
}

// respond decodes a request, and responds with the result of do. busy is full while a request is
// being processed (PLAYCMD-3).
func respond[Q any](busy chan struct{}, do func(context.Context, *Q) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A page from another origin cannot send this content type without a CORS preflight
		// request.
		if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != "application/json" {
			fail(w, http.StatusUnsupportedMediaType, errors.New("the request must have the content type application/json"))
			return
		}
		q := new(Q)
		if err := decode(http.MaxBytesReader(w, r.Body, maxBody), q); err != nil {
			code := http.StatusBadRequest
			if large := new(http.MaxBytesError); errors.As(err, &large) {
				code, err = http.StatusRequestEntityTooLarge, fmt.Errorf("the request is larger than %d bytes: use a smaller plan", large.Limit)
			}
			fail(w, code, err)
			return
		}
		select {
		case busy <- struct{}{}:
			defer func() { <-busy }()
		case <-r.Context().Done():
			return
		}
		result, err := do(r.Context(), q)
		if err != nil {
			fail(w, http.StatusBadRequest, err)
			return
		}
		loopback.SendJSON(w, http.StatusOK, result)
	})
}

func decode(r io.Reader, q any) error {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(q); err != nil {
		return fmt.Errorf("the request cannot be read: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("the request must be one JSON value")
	}
	return nil
}

// fail sends an error, which says what to do (PLAYCMD-4).
func fail(w http.ResponseWriter, code int, err error) {
	loopback.SendJSON(w, code, struct {
		Error string `json:"error"`
	}{err.Error()})
}
