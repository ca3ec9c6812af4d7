'use strict';

const recentMS = 10000;
const hourMS = 3600000;
// Charts of a cluster that has just started begin 5 minutes ago.
const shortestMS = 300000;
const width = 200;
const height = 40;

// measures are the charts. Each has one line for each node.
const measures = [
  { key: 'requests', title: 'Requests per second', unit: '' },
  { key: 'median', title: 'Latency, median', unit: ' ms' },
  { key: 'p99', title: 'Latency, 99th percentile', unit: ' ms' },
  { key: 'errors', title: 'Errors', unit: '', about: 'Requests that were refused for lack of a leader or of capacity, or whose outcome is unknown, in 10 s.' },
  { key: 'commit', title: 'Log commits, 99th percentile', unit: ' ms', about: 'Each write waits for one. They are slow if the disk is.' },
];

const numbers = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

function clock(ms) {
  return new Date(ms).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit' });
}

function draw(tag, className, attributes) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag);
  if (className) e.setAttribute('class', className);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  return e;
}

// path joins the values of neighbouring points. A value without neighbours is a dot.
function path(points, key, x, y) {
  let d = '';
  let before = false;
  for (const p of points) {
    const known = p[key] !== null;
    if (known) d += `${before ? 'L' : 'M'}${x(p.at).toFixed(1)} ${y(p[key]).toFixed(1)}${before ? '' : 'h0'}`;
    before = known;
  }
  return d;
}

// inWords says what the line shows.
function inWords(m, node) {
  const values = node.points.map((p) => p[m.key]).filter((v) => v !== null);
  if (m.key === 'errors') {
    const all = values.reduce((sum, v) => sum + v, 0);
    return all ? `${numbers.format(all)} in total` : 'none';
  }
  if (!values.length) return 'nothing measured yet';
  const last = node.points.at(-1)[m.key];
  const now = last === null ? '' : `now ${numbers.format(last)}${m.unit}, `;
  return `${now}highest ${numbers.format(Math.max(...values))}${m.unit}`;
}

function chart(m, node, scale) {
  const slow = m.key === 'commit' && node.disk_level === 'bad';
  const item = make('li', slow || (m.key === 'errors' && node.points.some((p) => p.errors)) ? 'bad' : '', make('b', '', `Node ${node.node}`));
  if (slow) item.append(make('strong', '', 'slow disk'));
  item.append(make('span', '', node.missing || inWords(m, node)));
  if (node.missing) return item;
  const x = (at) => (width * (at - scale.from)) / (scale.to - scale.from);
  const y = (value) => height - 2 - ((height - 4) * value) / scale.top;
  const svg = draw('svg', '', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' });
  svg.append(draw('path', 'axis', { d: `M0 ${height - 1}h${width}` }), draw('path', 'line', { d: path(node.points, m.key, x, y) }));
  item.append(svg);
  return item;
}

function cell(m, row) {
  if (!row || row[m.key] === null) return make('td', 'n', '–');
  return make('td', 'n', m.key === 'errors' && row.codes ? row.codes : numbers.format(row[m.key]));
}

// table has a row for 5 minutes, the newest first, and a column for each node.
function table(m, nodes) {
  const heads = ['From', ...nodes.map((n) => `Node ${n.node}`)].map((text, i) => {
    const head = make('th', i ? 'n' : '', text);
    head.scope = 'col';
    return head;
  });
  const times = [...new Set(nodes.flatMap((n) => n.rows.map((r) => r.at)))].sort((a, b) => b - a);
  const rows = times.map((at) => {
    const head = make('th', '', clock(at));
    head.scope = 'row';
    return make('tr', '', head, ...nodes.map((n) => cell(m, n.rows.find((r) => r.at === at))));
  });
  return make('table', '', make('thead', '', make('tr', '', ...heads)), make('tbody', '', ...rows));
}

function showRecent(r) {
  const ends = r.nodes.flatMap((n) => n.points.map((p) => p.at));
  const to = ends.length ? Math.max(...ends) : Date.now();
  const from = Math.max(to - hourMS, Math.min(to - shortestMS, ...ends));
  fill('recent-time', ends.length ? `From ${clock(from)} to ${clock(to)}. Charts with the same title have the same scale.` : 'The first measurements appear after 10 s.', (t) => [t]);
  fill('slow', r.slow ?? null, (slow) => (slow ? [problem(slow)] : []));
  for (const m of measures) {
    const top = Math.max(...r.nodes.flatMap((n) => n.points.map((p) => p[m.key] ?? 0)), Number.MIN_VALUE);
    fill(`${m.key}-charts`, r.nodes, (nodes) => nodes.map((n) => chart(m, n, { from, to, top })));
    fill(`${m.key}-table`, r.nodes.map((n) => [n.node, n.rows]), () => [table(m, r.nodes)]);
  }
  showDisks(Object.fromEntries(r.nodes.map((n) => [n.node, [n.disk, n.disk_level]])));
}

// prepare makes the parts of the page that stay, so that an open table stays open.
function prepare() {
  $('measures').append(...measures.map((m) => {
    const title = make('h3', '', m.title);
    title.id = `${m.key}-title`;
    const charts = make('ul', 'charts');
    charts.id = `${m.key}-charts`;
    const scroll = make('div', 'scroll');
    scroll.id = `${m.key}-table`;
    scroll.tabIndex = 0;
    scroll.setAttribute('role', 'group');
    scroll.setAttribute('aria-labelledby', title.id);
    const summary = make('summary', '', `${m.title} as a table`);
    const section = make('section', '', title, ...(m.about ? [make('p', 'hint', m.about)] : []), charts,
      make('details', '', summary, make('p', 'hint', `In intervals of 5 minutes${m.unit && ', in milliseconds'}.`), scroll));
    section.setAttribute('aria-labelledby', title.id);
    return section;
  }));
}

async function refreshRecent() {
  if (!paused) {
    const { answer, why = '' } = await ask('/recent');
    if (answer) showRecent(answer);
    fill('recent-lost', why && `The measurements of the last hour are unavailable. ${why}`, withCode);
    $('recent-lost').hidden = !why;
  }
  setTimeout(refreshRecent, recentMS);
}

prepare();
refreshRecent();
