package console

import (
	"embed"
	"errors"
	"fmt"
	"net/http"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
)

//go:embed page/*.html page/*.css page/*.js page/uplot/*.min.* page/uplot/LICENSE
var page embed.FS

const (
	kindCSS    = "text/css; charset=utf-8"
	kindScript = "text/javascript; charset=utf-8"
)

// files maps URL patterns to the files of the page.
var files = map[string]loopback.File{
	"GET /{$}":           {Name: "page/page.html", Kind: "text/html; charset=utf-8"},
	"GET /style.css":     {Name: "page/style.css", Kind: kindCSS},
	"GET /page.js":       {Name: "page/page.js", Kind: kindScript},
	"GET /dom.js":        {Name: "page/dom.js", Kind: kindScript},
	"GET /partitions.js": {Name: "page/partitions.js", Kind: kindScript},
	"GET /recent.js":     {Name: "page/recent.js", Kind: kindScript},
	"GET /chart.js":      {Name: "page/chart.js", Kind: kindScript},
	"GET /uplot.js":      {Name: "page/uplot/uPlot.iife.min.js", Kind: kindScript},
	"GET /uplot.css":     {Name: "page/uplot/uPlot.min.css", Kind: kindCSS},
	"GET /uplot-license": {Name: "page/uplot/LICENSE", Kind: "text/plain; charset=utf-8"},
}

// Handler serves the page, the state of the cluster, and what the nodes measured in the last hour.
func Handler(state Ask[cluster.Overview], recent Ask[cluster.Recent]) http.Handler {
	return newHandler(make(chan struct{}, 1), state, recent)
}

// newHandler is like Handler, for a caller that makes queries of its own. busy is full during each
// query.
func newHandler(busy chan struct{}, state Ask[cluster.Overview], recent Ask[cluster.Recent]) http.Handler {
	mux := http.NewServeMux()
	loopback.Files(mux, page, files)
	mux.Handle("GET /state", respond(busy, state))
	mux.Handle("GET /recent", respond(busy, recent))
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		fail(w, http.StatusNotFound, fmt.Errorf("there is no page %s: open /", r.URL.Path))
	})
	return loopback.Guard(loopback.OwnFiles, mux, func(w http.ResponseWriter, _ *http.Request) {
		fail(w, http.StatusForbidden, loopback.ErrForeign)
	})
}

// respond returns a handler that sends the result of a query. busy is full while a request is
// querying the cluster (CONSOLE-3).
func respond[A any](busy chan struct{}, ask Ask[A]) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case busy <- struct{}{}:
			defer func() { <-busy }()
		case <-r.Context().Done():
			return
		}
		v, err := ask(r.Context())
		if err != nil {
			fail(w, http.StatusBadGateway, err)
			return
		}
		loopback.SendJSON(w, http.StatusOK, v)
	})
}

// fail sends an error with its next step (CONSOLE-4).
func fail(w http.ResponseWriter, code int, err error) {
	body := struct {
		Error string `json:"error"`
		Next  string `json:"next,omitempty"`
	}{Error: err.Error()}
	if e, ok := errors.AsType[*exit.Error](err); ok {
		body.Next = e.Next
	}
	loopback.SendJSON(w, code, body)
}
