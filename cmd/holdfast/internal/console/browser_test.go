//go:build unix

package console

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/chromium"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dev"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/server"
)

// open shows a page in a browser.
func open(b *chromium.Browser, url string) {
	b.Do("Page.navigate", map[string]any{"url": url}, nil)
	b.Await("document.readyState === 'complete' && document.getElementById('state')?.hidden === false")
}

// resize sets the width of the screen.
func resize(b *chromium.Browser, width int) {
	b.Do("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 600}, nil)
}

// sweep moves the mouse across a chart, and returns the different texts that its legend shows.
func sweep(b *chromium.Browser, id string) (legends []string) {
	// A chart that was built while the page was hidden gets its width only with the next frame.
	b.Await("document.querySelector('#" + id + " .u-over')?.offsetWidth > 100")
	all := b.Eval(`(() => {
	  const chart = document.getElementById('` + id + `'), over = chart.querySelector('.u-over'), box = over.getBoundingClientRect();
	  over.dispatchEvent(new MouseEvent('mouseenter'));
	  const legends = Array.from({length: box.width}, (_, x) => {
	    over.dispatchEvent(new MouseEvent('mousemove', {clientX: box.x + x, clientY: box.y + 10, movementX: 1}));
	    return chart.querySelector('.legend').textContent;
	  });
	  over.dispatchEvent(new MouseEvent('mouseleave'));
	  return legends;
	})()`)
	for _, legend := range all.([]any) {
		legends = append(legends, legend.(string))
	}
	return slices.Compact(legends)
}

// CONSOLE-6. Goal: the page has the totals of a real cluster, shows that a node has gone, and keeps
// what that node measured.
// Method: kill a node of a dev cluster.
func TestPageShowsAKilledNodeAndTheLoadOfTheOthers(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	var c *dev.Cluster
	for err := error(nil); c == nil; {
		port := 20_000 + rand.IntN(12_000) // the next attempt has another one if it is in use
		c, err = dev.Start(t.TempDir(), dev.Shape{Nodes: 3, Partitions: 1, DeadAfter: time.Hour}, port, slog.New(slog.DiscardHandler))
		if err != nil {
			require.ErrorIs(t, err, server.ErrAddressInUse)
		}
	}
	killThird := sync.OnceFunc(func() { c.KillNode(3) })
	defer func() {
		killThird()
		c.KillNode(1)
		c.KillNode(2)
	}()
	require.True(t, c.AwaitLeader(t.Context()))
	o := connect.Options{Endpoints: c.Endpoints(), Timeout: time.Hour} // the limit of the tests is shorter
	s, err := o.Dial(t.Context())
	require.NoError(t, err)
	defer s.Close()
	for i := range 20 {
		_, err := s.Put(t.Context(), fmt.Append(nil, i), []byte("value"))
		require.NoError(t, err)
	}
	o.Timeout = 5 * time.Second
	a := newAsker(t.Context(), o)
	server := httptest.NewServer(Handler(a.state, a.recent))
	defer server.Close()
	resize(b, 390)
	open(b, server.URL)
	b.Await(chromium.Contains("totals", "'Keys200 with a TTL or leaseData size130 B'"))
	b.Await("document.querySelectorAll('#partitions li:first-child .replica').length === 3 && !!document.querySelector('#partitions .leader')")
	b.Await(`/Node 3: \d/.test(document.getElementById('requests-chart').textContent)`)
	require.Equal(t, false, b.Eval("document.getElementById('keyspaces').checkVisibility()"))
	testnode.Keyspace{T: t, Client: s, Name: "orders"}.Put("k", "value", 0)
	b.Await(chromium.Contains("keyspaces", "'ordersok106 B'"))

	killThird()
	// Which words depends on whether the others have a leader to say it.
	b.Await("/node 3 (is silent|is unreachable|does not answer)/.test(document.getElementById('problems').textContent)")
	open(b, server.URL) // the history is in the console, not in the page
	b.Await(chromium.Contains("requests-chart", "'Node 3: no data'"))
	b.Await(`!!document.querySelector('#partitions [title="node 3: down or behind"]')`)
	b.Await(chromium.Contains("totals", "'Keys211 in keyspaces'"))
	require.Regexp(t, `Node 3: \d`, strings.Join(sweep(b, "requests-chart"), "\n"))
	require.Equal(t, true, b.Eval("document.documentElement.scrollWidth <= innerWidth"))
}

// contrast is an expression: the texts whose contrast with their background is below 4.5.
const contrast = `(() => {
  const channels = (color) => color.match(/[\d.]+/g).map(Number);
  const light = (color) => channels(color).slice(0, 3).map((c) => c / 255)
    .map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)).reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const behind = (e) => (channels(getComputedStyle(e).backgroundColor)[3] === 0 ? behind(e.parentElement) : getComputedStyle(e).backgroundColor);
  return [...document.querySelectorAll('body *')].filter((e) => e.checkVisibility() && [...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim())).filter((e) => {
    const [a, b] = [light(getComputedStyle(e).color), light(behind(e))].sort((x, y) => y - x);
    return (a + 0.05) / (b + 0.05) < 4.5;
  }).map((e) => e.textContent).join('; ');
})()`

// CONSOLE-5: a slow disk stands out in words, its chart can be opened as a table by keyboard, and
// everything can be read in both colour schemes, on a narrow screen, too.
func TestSlowDiskStandsOut(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	address, _ := startNode(t)
	server := httptest.NewServer(handlerFor(t, address))
	defer server.Close()
	open(b, server.URL)
	b.Await(chromium.Contains("commit-chart", "'Node 1: slow disk'"))
	b.Await(chromium.Contains("problems", "'slow disk: log commits take 199 ms on node 1'"))
	require.Contains(t, b.Text("nodes"), "slow: 199 ms")
	require.Regexp(t, `3 [A-Z]+`, b.Text("errors-table"))
	require.Equal(t, "No current data from node 2: dead", b.Text("missing"))

	b.Eval("document.querySelector('#commit-table').closest('details').querySelector('summary').focus()")
	b.Press(" ")
	b.Await("document.getElementById('commit-table').checkVisibility()")
	require.Contains(t, b.Text("commit-table"), "199")
	for _, scheme := range []string{"light", "dark"} {
		b.Do("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
		for _, width := range []int{390, 1200} {
			resize(b, width)
			b.Await(fmt.Sprintf("innerWidth === %d && matchMedia('(prefers-color-scheme: %s)').matches", width, scheme))
			require.Empty(t, b.Eval(contrast), scheme)
			require.Equal(t, true, b.Eval("document.documentElement.scrollWidth <= innerWidth"), "the page itself does not scroll sideways")
		}
	}
}

// CONSOLE-6. Goal: a chart has a gap where a node was down, and shows its values to a mouse and to
// a finger. The partitions can be filtered, and nothing violates the content security policy.
func TestChartsAndPartitionsRespond(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	address, _ := startNode(t)
	server := httptest.NewServer(handlerFor(t, address))
	defer server.Close()
	b.Do("Page.enable", nil, nil)
	b.Do("Page.addScriptToEvaluateOnNewDocument", map[string]any{
		"source": "window.errors = []; for (const type of ['error', 'unhandledrejection', 'securitypolicyviolation']) " +
			"addEventListener(type, (e) => errors.push(`${type}: ${e.message ?? e.reason ?? e.violatedDirective}`), true)",
	}, nil)
	resize(b, 390)
	open(b, server.URL)
	require.Contains(t, strings.Join(sweep(b, "requests-chart"), "|"), "Node 1: 7/sNode 2: –|Node 1: –Node 2: –|Node 1: 50/sNode 2: –")
	require.Contains(t, b.Text("requests-chart"), "Latest values")

	b.Do("Emulation.setTouchEmulationEnabled", map[string]any{"enabled": true}, nil)
	b.AwaitThat("touching a chart shows no values", func() bool {
		finger := b.Eval(`(() => {
		  const over = document.querySelector('#requests-chart .u-over');
		  over.scrollIntoView({block: 'center'});
		  const box = over.getBoundingClientRect();
		  return {x: box.x + box.width / 2, y: box.y + 20};
		})()`)
		b.Do("Input.dispatchTouchEvent", map[string]any{"type": "touchStart", "touchPoints": []any{finger}}, nil)
		defer b.Do("Input.dispatchTouchEvent", map[string]any{"type": "touchEnd", "touchPoints": []any{}}, nil)
		return strings.HasPrefix(b.Text("requests-chart"), "At ")
	})

	require.Contains(t, b.Text("totals"), "Keysunknown", "this node does not count its keys")
	for filter, want := range map[string]string{"on 2": "1 of 1", "led 2": "0 of 1", "unhealthy": "1 of 1"} {
		b.Eval("Object.assign(document.getElementById('filter'), {value: '" + filter + "'}).dispatchEvent(new Event('change'))")
		require.Equal(t, want, b.Text("selected"), filter)
	}
	require.Empty(t, b.Eval("errors"))
}
