//go:build unix

package play

import (
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/chromium"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Goal: a person can drive the page by keyboard and buttons, and pass on what was done. Method: a
// real browser.
func TestPageInABrowser(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	server := httptest.NewServer(Handler(nil))
	defer server.Close()

	b.Do("Page.navigate", map[string]any{"url": server.URL + "/#cluster=group&seed=1&t=2"}, nil)
	b.Await("document.readyState === 'complete' && " + chromium.Contains("sentence", "'Node 3 leads term 2'"))

	// Texts of users stay text (PLAYCMD-2).
	b.Eval("document.getElementById('key').value = '<img src=x>'")
	b.Press("w")
	b.Await(chromium.Contains("requests", "'write <img src=x> = v1: '"))
	require.Zero(t, b.Eval("document.images.length"))

	b.Press("l")
	b.Await(chromium.Contains("sentence", "'Node 3 is cut off'"))
	b.Await("document.querySelector('[data-key=cut3]').textContent === 'Reconnect'")
	b.Eval("document.getElementById('speed').value = '1'")
	b.Press(" ")
	b.Await("parseFloat(document.getElementById('time').textContent) > 4")
	b.Press(" ")
	b.Await("document.getElementById('play').textContent === 'Play'")
	require.Contains(t, b.Text("events"), "Node 3 no longer leads")

	// The address shows the same to others.
	shown := b.Text("events")
	b.Do("Page.reload", nil, nil)
	b.Await("document.readyState === 'complete' && " + chromium.Contains("requests", "'done'"))
	require.Equal(t, shown, b.Text("events"))

	b.Eval("document.getElementById('speed').value = '1'")
	b.Press("v")
	b.Await(chromium.Contains("verdict", "'Every guarantee held'"))

	// What comes after the check cannot be changed.
	b.Eval("when = document.getElementById('when'); when.value = when.max; when.dispatchEvent(new Event('input'))")
	b.Press("1")
	b.Await(chromium.Contains("error", "'Go back before that to act'"))
	b.Eval("when.value = 4e6; when.dispatchEvent(new Event('input'))")

	// To play on is to return to the run as it was, and to go back in the browser is to undo.
	b.Press(" ")
	b.Await("document.getElementById('verdict').textContent === '' && parseFloat(document.getElementById('time').textContent) > 5")
	require.NotContains(t, b.Text("events"), "All faults end")
	b.Press(" ")
	b.Press("3")
	b.Await(chromium.Contains("events", "'connected to the others again'"))
	b.Eval("history.back()")
	b.Await("!" + chromium.Contains("events", "'connected to the others again'"))

	// A broken link is explained.
	b.Do("Page.navigate", map[string]any{"url": server.URL + "/?2#cluster=group&seed=1&t=2&do=1:melt:1"}, nil)
	b.Await(chromium.Contains("error", "'is not known'"))

	require.Equal(t, true, b.Eval("performance.getEntriesByType('resource').every(r => r.name.startsWith(location.origin) || r.name.startsWith('data:'))"))
}

// Goal: what is saved can be opened, and replayed. Method: a real browser saves a run and its plan,
// and opens both.
func TestFilesCanBeSavedAndOpened(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	server := httptest.NewServer(Handler(nil))
	defer server.Close()
	dir := t.TempDir()
	b.Do("Page.navigate", map[string]any{"url": server.URL + "/#cluster=group&seed=1&t=2&do=1:kill:2"}, nil)
	b.Await("document.readyState === 'complete' && " + chromium.Contains("events", "'is killed'"))
	b.Do("Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": dir}, nil)
	for _, button := range []string{"plan", "save"} {
		b.Eval("document.getElementById('" + button + "').click()")
	}
	for _, name := range []string{"plan.json", "holdfast-play.json"} {
		path := filepath.Join(dir, name)
		b.AwaitFile(path)
		var root struct{ Root struct{ NodeID int } }
		b.Do("DOM.getDocument", nil, &root)
		var input struct{ NodeID int }
		b.Do("DOM.querySelector", map[string]any{"nodeId": root.Root.NodeID, "selector": "#file"}, &input)
		b.Eval("document.getElementById('cluster').value = ''")
		b.Do("DOM.setFileInputFiles", map[string]any{"files": []string{path}, "nodeId": input.NodeID}, nil)
		b.Await("document.getElementById('cluster').value !== ''")
		b.Eval("when = document.getElementById('when'); when.value = 1.5e6; when.dispatchEvent(new Event('input'))")
		require.Contains(t, b.Text("events"), "node 2 is killed", name)
	}
	p, _, err := sim.ReadPlan(filepath.Join(dir, "plan.json"))
	require.NoError(t, err)
	require.Len(t, p.Faults, 1)
}
