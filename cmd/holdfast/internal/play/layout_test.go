//go:build unix

package play

import (
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/chromium"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

type screen struct {
	width, height int
	phone         bool
}

var screens = []screen{{1280, 720, false}, {1440, 900, false}, {390, 844, true}, {360, 640, true}}

// layoutProblems lists what is wrong with the first screen. Its arguments are the width, the
// height, and the least size of a control.
const layoutProblems = `{
	const [width, height, least] = [%d, %d, %d], problems = [];
	if (document.documentElement.scrollWidth > width) problems.push('the page scrolls sideways');
	for (const selector of ['#guide-text', '#guide-button', '#sentence', '#stage', '#stage .body', '#stage text',
		'#transport button', '#nodes button', '#faults button, #faults select']) {
		const shown = [...document.querySelectorAll(selector)].filter(e => e.checkVisibility());
		if (!shown.length) problems.push(selector + ' is not shown');
		for (const e of shown) {
			const r = e.getBoundingClientRect(), name = selector + ' "' + e.textContent.slice(0, 20) + '"';
			if (r.left < 0 || r.top < 0 || r.right > width || r.bottom > height) problems.push(name + ' is off the screen');
			if (!e.matches('button, select')) continue;
			if (Math.min(r.width, r.height) < least) problems.push(name + ' is too small');
			if (e.scrollWidth > e.clientWidth) problems.push(name + ' is too narrow for its text');
			if (document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2) !== e) problems.push(name + ' is covered');
		}
	}
	problems;
}`

func (s screen) use(b *chromium.Browser) {
	b.Do("Emulation.setDeviceMetricsOverride", map[string]any{"width": s.width, "height": s.height, "deviceScaleFactor": 1, "mobile": s.phone}, nil)
	b.Await(fmt.Sprintf("innerHeight === %d && (s => s.viewBox.baseVal.height === s.clientHeight && s.viewBox.baseVal.width === s.clientWidth)"+
		"(document.getElementById('stage'))", s.height))
}

// requireFirstScreens checks the page as it is now on all screens, and ends on the smallest.
func requireFirstScreens(t *testing.T, b *chromium.Browser, state string) {
	t.Helper()
	for _, s := range screens {
		s.use(b)
		least := 24
		if s.phone {
			least = 44
		}
		require.Empty(t, b.Eval(fmt.Sprintf(layoutProblems, s.width, s.height, least)), "%s, on %+v", state, s)
	}
}

// click clicks where an element is on the screen, without scrolling to it.
func click(b *chromium.Browser, selector string) {
	at := b.Eval("(r => [r.x + r.width / 2, r.y + r.height / 2])(document.querySelector(`" + selector + "`).getBoundingClientRect())").([]any)
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		b.Do("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1}, nil)
	}
}

// Goal: a visitor can take all guided steps and inject faults without scrolling, on a laptop and on
// a phone. Method: a real browser takes the steps, and measures the page on each screen after each
// one.
func TestFirstScreenHasGuideAndFaults(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := chromium.Open(t)
	server := httptest.NewServer(Handler(nil))
	defer server.Close()
	// With reduced motion, time passes only when the guide skips a wait.
	b.Do("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-reduced-motion", "value": "reduce"}}}, nil)
	visit(b, server, "")
	press := func(label string) {
		b.Await(chromium.Contains("guide-button", "'"+label+"'"))
		click(b, "#guide-button")
		b.Await("!" + chromium.Contains("guide-button", "'"+label+"'"))
	}

	for _, step := range []struct{ button, id, effect string }{
		{"Write a value", "requests", "write k1 = v1: done"},
		{"Cut off and write", "events", "leads term 3"},
		{"Reconnect", "events", "Node 3 is connected to the others again"},
		{"Kill two and write", "requests", "write k2 = v3: waiting"},
		{"Restart the nodes", "requests", "write k2 = v3: done"},
	} {
		requireFirstScreens(t, b, step.button)
		require.NotContains(t, b.Text(step.id), step.effect)
		press(step.button)
		press("Skip the wait")
		require.Contains(t, b.Text(step.id), step.effect)
	}
	press("Check the run")
	require.Contains(t, b.Text("guide-text"), "Every guarantee held")
	requireFirstScreens(t, b, "the verdict")

	// The guide follows the time.
	b.Eval("{" + seekTo + "seek(0)}")
	require.Equal(t, "Write a value", b.Text("guide-button"))

	// A phone shows the buttons of one node, which a tap on the stage selects.
	visit(b, server, "cluster=partitions&seed=1&t=3")
	click(b, `[data-node="4"] .body`)
	click(b, "[data-key=cut4]")
	b.Await("document.querySelectorAll('.link.cut').length === 5")
	require.Contains(t, b.Text("events"), "Node 4 is cut off")
	requireFirstScreens(t, b, "partitions")
}
