package sim

import (
	"bytes"
	_ "embed" // for the page
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/webstyle"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

//go:embed gallery.html
var pageHTML string

//go:embed gallery.css
var layoutCSS string

var pages = template.Must(template.New("page").Funcs(template.FuncMap{
	"bytes":      style.Size[int64],
	"stylesheet": func() template.CSS { return template.CSS(webstyle.CSS + layoutCSS) },
}).Parse(pageHTML))

// mostRuns bounds the list.
const mostRuns = 1000

// outcomes are the verdicts to filter by.
var outcomes = []string{"violation", "liveness", "unknown", "vacuous", "pass"}

// listPage is the list of runs.
type listPage struct {
	Dir      string
	Filter   string
	Outcomes []choice
	Runs     []savedRun
	Total    int
	More     int
}

// choice is a verdict to filter by, with the number of its runs.
type choice struct {
	Outcome string
	Count   int
}

// runPage is the list of a run's files.
type runPage struct {
	Run   savedRun
	Files []file
}

type file struct {
	Name  string
	Bytes int64
}

// failure is an error for the reader of the page.
type failure struct{ What, Next string }

type gallery struct {
	root *os.Root
	dir  string
}

// newGallery serves the runs in root, which is the directory dir. It writes nothing, and reads
// nothing outside the directory, whatever the path of a request and the targets of symbolic links.
func newGallery(root *os.Root, dir string) http.Handler {
	h := &gallery{root, dir}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", h.list)
	mux.HandleFunc("GET /run/{name}/{$}", h.files)
	mux.HandleFunc("GET /run/{name}/{file}", h.file)
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		fail(w, http.StatusNotFound, "page not found: "+r.URL.Path, "runs are at /run/NAME/")
	})
	return guard(mux)
}

// guard rejects requests without a loopback host, so that a foreign page whose name resolves to
// this machine reads nothing. It also forbids pages to load anything.
func guard(next http.Handler) http.Handler {
	return loopback.Guard("style-src 'unsafe-inline'; script-src 'unsafe-inline'", next, func(w http.ResponseWriter, _ *http.Request) {
		fail(w, http.StatusForbidden, "only this machine is allowed", "use 127.0.0.1 or localhost")
	})
}

func (h *gallery) list(w http.ResponseWriter, r *http.Request) {
	runs, err := list(h.root)
	if err != nil {
		fail(w, http.StatusInternalServerError, "cannot list "+h.dir+": "+err.Error(), "check that the directory exists")
		return
	}
	p := listPage{Dir: h.dir, Filter: r.URL.Query().Get("verdict"), Total: len(runs)}
	if p.Filter != "" && !slices.Contains(outcomes, p.Filter) {
		fail(w, http.StatusBadRequest, fmt.Sprintf("%q is not a verdict", p.Filter), "verdicts are "+strings.Join(outcomes, ", "))
		return
	}
	for _, o := range outcomes {
		c := choice{Outcome: o}
		for i := range runs {
			if runs[i].Outcome == o {
				c.Count++
			}
		}
		p.Outcomes = append(p.Outcomes, c)
	}
	for _, k := range runs {
		switch {
		case p.Filter != "" && k.Outcome != p.Filter:
		case len(p.Runs) == mostRuns:
			p.More++
		default:
			p.Runs = append(p.Runs, k)
		}
	}
	show(w, http.StatusOK, "list", p)
}

func (h *gallery) files(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	var k savedRun
	found := false
	if safe(name) {
		k, found = readSavedRun(h.root.FS(), name)
	}
	if !found {
		fail(w, http.StatusNotFound, fmt.Sprintf("there is no run %q", name), "the start page lists all runs")
		return
	}
	entries, err := fs.ReadDir(h.root.FS(), runPath(name))
	if err != nil {
		fail(w, http.StatusInternalServerError, "cannot list the run's files: "+err.Error(), "check that the directory exists")
		return
	}
	p := runPage{Run: k}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && safe(e.Name()) {
			p.Files = append(p.Files, file{e.Name(), info.Size()})
		}
	}
	show(w, http.StatusOK, "run", p)
}

// types are the content types of a run's files; others are not served.
var types = map[string]string{
	".html": "text/html; charset=utf-8", ".json": "application/json", ".jsonl": "text/plain; charset=utf-8", ".txt": "text/plain; charset=utf-8",
}

func (h *gallery) file(w http.ResponseWriter, r *http.Request) {
	name, base := r.PathValue("name"), r.PathValue("file")
	kind := types[path.Ext(base)]
	if !safe(name) || !safe(base) || kind == "" {
		fail(w, http.StatusNotFound, fmt.Sprintf("run %q has no file %q", name, base), "the start page lists all runs")
		return
	}
	f, err := h.root.Open(runPath(name) + "/" + base) // refuses links that lead out of the directory
	if err != nil {
		next := "the start page lists all runs"
		if base == sim.ReportFile && errors.Is(err, fs.ErrNotExist) {
			next = "an older build saved this run; `holdfast sim replay RUN --keep DIR` creates a report"
			if k, ok := readSavedRun(h.root.FS(), name); ok && k.Live {
				next = "an older build saved this live run, or it was interrupted; `holdfast live run --plan RUN/plan.json` executes its plan again"
			}
		}
		fail(w, http.StatusNotFound, fmt.Sprintf("cannot open %s of run %q: %v", base, name, errors.Unwrap(err)), next)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		fail(w, http.StatusNotFound, fmt.Sprintf("%s of run %q is not a file", base, name), "the start page lists all runs")
		return
	}
	w.Header().Set("Content-Type", kind)
	http.ServeContent(w, r, base, info.ModTime(), f)
}

func fail(w http.ResponseWriter, code int, what, next string) {
	show(w, code, "failure", failure{what, next})
}

// show renders a page completely before it sends anything.
func show(w http.ResponseWriter, code int, name string, data any) {
	var b bytes.Buffer
	if err := pages.ExecuteTemplate(&b, name, data); err != nil {
		http.Error(w, "cannot render the page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	_, _ = io.Copy(w, &b) // fails if the reader is gone
}
