//go:build unix

package play

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/chromium"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/play"
)

// visit loads the page anew with a fragment, and waits until it shows the run.
func visit(b *chromium.Browser, server *httptest.Server, fragment string) {
	b.Eval("window.previous = true")
	b.Do("Page.navigate", map[string]any{"url": fmt.Sprintf("%s/?%d#%s", server.URL, time.Now().UnixNano(), fragment)}, nil)
	b.Await("window.previous !== true && !!document.querySelector('#nodes button')")
}

// seekTo defines a function that moves the slider to a time in milliseconds.
const seekTo = `const seek = ms => {
	const slider = document.getElementById('when');
	slider.value = ms * 1000;
	slider.dispatchEvent(new Event('input'));
};`

// linksAt describes the shape of each link that is not intact: its ends, its bars and its arrows.
const linksAt = `{` + seekTo + `seek(%d);
	[...document.querySelectorAll('.link:has(.bar)')].map(l =>
		l.dataset.link + ': ' + '|'.repeat(l.querySelectorAll('.bar').length) + '>'.repeat(l.querySelectorAll('.arrow').length)).join(', ');
}`

// watchMessages looks at the messages between nodes during a period. It returns, for each
// direction, whether messages were drawn beyond the bars of the link, and whether they ended as
// crosses.
const watchMessages = `{` + seekTo + `
	const seen = {};
	const centre = e => { const b = e.getBBox(); return [b.x + b.width / 2, b.y + b.height / 2]; };
	for (let ms = %d; ms < %d; ms += 3) {
		seek(ms);
		for (const dot of document.querySelectorAll('[data-way]:not([data-way*="-"])')) {
			const ends = dot.dataset.way.split(' ');
			const [from, to] = ends.map(n => centre(document.querySelector('[data-node="' + n + '"] .body')));
			const along = e => (centre(e)[0] - from[0]) * (to[0] - from[0]) + (centre(e)[1] - from[1]) * (to[1] - from[1]);
			for (const bar of document.querySelectorAll('[data-link="' + ends.toSorted().join(' ') + '"] .bar')) {
				seen[dot.dataset.way] ||= '';
				if (along(dot) >= along(bar)) seen[dot.dataset.way] = 'passes';
				else if (dot.matches('.lost')) seen[dot.dataset.way] ||= 'stops';
			}
		}
	}
	seen;
}`

// Goal: the stage shows every kind of cut by its shape, and messages stop there. Method: a plan
// with one fault after the other, in a real browser. Node 3 leads until the first fault.
func TestCutLinksAreDrawnAsCut(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	server := httptest.NewServer(Handler(nil))
	defer server.Close()
	p, err := (&play.Script{Cluster: play.Group, Seed: 1}).Build(6 * time.Second)
	require.NoError(t, err)
	const short = 400 * time.Millisecond // less than an election timeout
	p.Faults = []plan.Fault{
		{Kind: plan.Isolate, At: 2 * time.Second, For: short, Targets: []int{3}, Param: 1},
		{Kind: plan.OneWay, At: 3 * time.Second, For: short, Targets: []int{3}, Param: 1},
		{Kind: plan.Split, At: 4 * time.Second, For: short, Targets: []int{2}},
		{Kind: plan.Bridge, At: 5 * time.Second, For: short},
	}
	var text strings.Builder
	require.NoError(t, p.Encode(&text))
	visit(b, server, url.Values{"cluster": {"plan"}, "t": {"0"}, "plan": {text.String()}}.Encode())

	for ms, want := range map[int]string{
		1900: "",
		2100: "1 3: ||, 2 3: ||",
		2500: "",
		3100: "1 3: |>, 2 3: |>",
		4100: "-1 2: ||, 1 2: ||, 2 3: ||", // -1 is the client
		5100: "2 3: ||",
		5500: "",
	} {
		require.Equal(t, want, b.Eval(fmt.Sprintf(linksAt, ms)), "at %d ms", ms)
	}

	isolated := b.Eval(fmt.Sprintf(watchMessages, 2000, 2400)).(map[string]any)
	require.Subset(t, isolated, map[string]any{"3 1": "stops", "3 2": "stops"})
	for way, what := range isolated {
		require.NotEqual(t, "passes", what, way)
	}
	require.Equal(t, map[string]any{"3 1": "passes", "3 2": "passes", "1 3": "stops", "2 3": "stops"}, b.Eval(fmt.Sprintf(watchMessages, 3000, 3400)))
	require.Contains(t, b.Text("stage"), "cannot receive")
	require.Contains(t, b.Eval("document.getElementById('stage').ariaLabel"), "The link from node 1 to node 3 is cut.")
}
