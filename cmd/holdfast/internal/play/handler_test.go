package play

import (
	"encoding/json"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/play"
)

// request sends a request as the page does, after change has changed it.
func request(t *testing.T, path, body string, change func(*http.Request)) (code int, response string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	r.Host = "127.0.0.1:80"
	r.Header.Set("Origin", "http://127.0.0.1:80")
	r.Header.Set("Content-Type", "application/json")
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	Handler(nil).ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

const calmRun = `{"script":{"cluster":"group","seed":1},"length":2000000}`

// PLAYCMD-1: only the page itself, on this machine, is served.
func TestOnlyThePageIsServed(t *testing.T) {
	code, response := request(t, "/run", calmRun, nil)
	require.Equal(t, http.StatusOK, code, response)
	var rec play.Recording
	require.NoError(t, json.Unmarshal([]byte(response), &rec))
	require.Equal(t, 3, rec.Nodes)
	for name, c := range map[string]struct {
		code   int
		change func(*http.Request)
	}{
		"another host":        {http.StatusForbidden, func(r *http.Request) { r.Host = "holdfast.example:80" }},
		"another origin":      {http.StatusForbidden, func(r *http.Request) { r.Header.Set("Origin", "http://holdfast.example") }},
		"another port":        {http.StatusForbidden, func(r *http.Request) { r.Header.Set("Origin", "http://127.0.0.1:81") }},
		"a file":              {http.StatusForbidden, func(r *http.Request) { r.Header.Set("Origin", "null") }},
		"a form":              {http.StatusUnsupportedMediaType, func(r *http.Request) { r.Header.Set("Content-Type", "text/plain") }},
		"no type":             {http.StatusUnsupportedMediaType, func(r *http.Request) { r.Header.Del("Content-Type") }},
		"GET":                 {http.StatusNotFound, func(r *http.Request) { r.Method = http.MethodGet }},
		"no browser (no 403)": {http.StatusOK, func(r *http.Request) { r.Header.Del("Origin") }},
	} {
		code, response := request(t, "/run", calmRun, c.change)
		require.Equal(t, c.code, code, "%s: %s", name, response)
	}
}

// PLAYCMD-3 and PLAYCMD-4: what is too large or wrong is rejected with an explanation.
func TestBadRequestsAreRejected(t *testing.T) {
	for _, c := range []struct {
		path, body string
		code       int
		want       string
	}{
		{"/run", `{"script":{"cluster":"group"},"length":120000001}`, 400, "use up to 2m0s"},
		{"/run", `{"script":{"cluster":"group"},"length":9223372036854775807}`, 400, "use up to 2m0s"},
		{"/run", `{"script":{"cluster":"group"}}`, 400, "use up to 2m0s"},
		{"/run", `{"script":{"cluster":"group","colour":1}}`, 400, "colour"},
		{"/run", `{} {}`, 400, "one JSON value"},
		{"/run", `{`, 400, "cannot be read"},
		{"/run", `{"script":{"plan":"` + strings.Repeat("x", maxBody) + `"}}`, 413, "use a smaller plan"},
		{"/hunt", `{"from":9007199254740993}`, 400, "is too large"},
		{"/simplify", calmRun, 400, "violates no guarantee"},
		{"/nowhere", `{}`, 404, "open / in a browser"},
	} {
		code, response := request(t, c.path, c.body, nil)
		require.Equal(t, c.code, code, response)
		require.Contains(t, response, c.want)
	}
}

// Goal: the downloaded plan is a file for `holdfast sim replay`. Method: decode it.
func TestPlanCanBeDownloaded(t *testing.T) {
	code, response := request(t, "/plan", `{"script":{"cluster":"group","seed":1,"actions":[{"at":5,"do":"kill","node":2}]},"length":2000000}`, nil)
	require.Equal(t, http.StatusOK, code, response)
	var file planned
	require.NoError(t, json.Unmarshal([]byte(response), &file))
	p, err := plan.Decode(strings.NewReader(file.Plan))
	require.NoError(t, err)
	require.Equal(t, plan.Kill, p.Faults[0].Kind)
}

// Goal: a search resumes where it stopped. Method: the first seeds, which violate no guarantee.
func TestHuntResumes(t *testing.T) {
	testsize.Require(t, testsize.Full)
	code, response := request(t, "/hunt", `{"from":1}`, nil)
	require.Equal(t, http.StatusOK, code, response)
	var h hunted
	require.NoError(t, json.Unmarshal([]byte(response), &h))
	require.False(t, h.Found)
	require.Greater(t, h.Next, uint64(1))
}

// PLAYCMD-2: all files of the page are served, with a policy that forbids everything from
// elsewhere, and none mentions another address or makes HTML of text.
func TestPageLoadsNothingFromElsewhere(t *testing.T) {
	served := map[string]bool{}
	for pattern, f := range files {
		served[f.Name] = true
		r := httptest.NewRequest(http.MethodGet, strings.TrimSuffix(strings.TrimPrefix(pattern, "GET "), "{$}"), nil)
		r.Host = "localhost:80"
		w := httptest.NewRecorder()
		Handler(nil).ServeHTTP(w, r)
		require.Equal(t, http.StatusOK, w.Code, pattern)
		require.Equal(t, f.Kind, w.Header().Get("Content-Type"))
		require.Contains(t, w.Header().Get("Content-Security-Policy"), "default-src 'none'")
		body := strings.ReplaceAll(w.Body.String(), "http://www.w3.org/2000/svg", "") // a name, not an address
		body = strings.ReplaceAll(body, "/** @import {", "")                          // types in a comment, not a style sheet
		require.NotRegexp(t, regexp.MustCompile(`https?://|url\(|@import|innerHTML|outerHTML|insertAdjacent|document\.write|eval\(`), body, f.Name)
	}
	all, err := fs.ReadDir(page, "page")
	require.NoError(t, err)
	require.Len(t, served, len(all))
}

// Goal: mistakes on the command line are explained. Method: some.
func TestCommandRejectsMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"--listen 0.0.0.0:80":       "--listen must be a loopback address",
		"--bug NOPE-1":              "is not known",
		"--bug ELEC-01 --root /dev": "--bug requires the source tree",
	} {
		code, _, talk := testnode.Execute(t.Context(), "", strings.Fields(line), Command)
		require.Contains(t, talk, want)
		require.Equal(t, exit.Usage, code)
	}
}

// Goal: the program with a bug ends with the one that built it. Method: an input that ends.
func TestProgramWithABugEndsWithItsInput(t *testing.T) {
	code, out, talk := testnode.Execute(t.Context(), "", []string{"--planted", "ELEC-01"}, Command)
	require.Zero(t, code, talk)
	require.Contains(t, out, "http://127.0.0.1:")
}
