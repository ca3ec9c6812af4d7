package loopback

import (
	"encoding/json"
	"io"
	"io/fs"
	"net/http"

	"github.com/holdfastdb/holdfast/internal/webstyle"
)

// File is a file of a page, with its content type.
type File struct{ Name, Kind string }

// Files serves files by their patterns, and the shared stylesheet as /base.css.
func Files(mux *http.ServeMux, from fs.FS, files map[string]File) {
	mux.HandleFunc("GET /base.css", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/css; charset=utf-8")
		_, _ = io.WriteString(w, webstyle.CSS) // fails if the reader is gone
	})
	for pattern, f := range files {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			content, err := fs.ReadFile(from, f.Name)
			if err != nil {
				http.Error(w, "cannot read the page: "+err.Error(), http.StatusInternalServerError)
				return
			}
			w.Header().Set("Content-Type", f.Kind)
			_, _ = w.Write(content) // fails if the reader is gone
		})
	}
}

// SendJSON writes v as the response.
func SendJSON(w http.ResponseWriter, code int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		http.Error(w, "cannot encode the response: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(b) // fails if the reader is gone
}
