// @ts-check
import { Chart, clock, number } from './chart.js';
import { $, fill, fillText, heading, make } from './dom.js';

/** @typedef {{key: 'requests' | 'median' | 'p99' | 'errors' | 'commit', title: string, unit: string, about: string}} Measure */

const sampleMS = 10000;
const hourMS = 3600000;
// Charts of a cluster that has just started begin 5 minutes ago.
const shortestMS = 300000;

/** @type {Measure[]} */
const measures = [
  { key: 'requests', title: 'Requests per second', unit: '/s', about: 'Requests that each node completed.' },
  { key: 'errors', title: 'Errors per 10 s', unit: '', about: 'No leader, overload, or an unknown outcome.' },
  { key: 'median', title: 'Latency, median', unit: ' ms', about: 'Reads and writes, measured on the node.' },
  { key: 'p99', title: 'Latency, 99th percentile', unit: ' ms', about: 'Reads and writes, measured on the node.' },
  { key: 'commit', title: 'Log commits, 99th percentile', unit: ' ms', about: 'Each write waits for one. They are slow if the disk is.' },
];

/**
 * bySlot puts a node's points on the grid of 10 s that all lines share. Only the first point is
 * rounded to the grid, and the others follow by their distance, so that jitter opens no gaps.
 * @param {Point[]} points
 */
function bySlot(points) {
  /** @type {Map<number, Point>} */
  const slots = new Map();
  let slot = 0;
  points.forEach((p, i) => {
    const steps = i ? Math.round((p.at - points[i - 1].at) / sampleMS) : 0;
    slot = steps === 1 ? slot + 1 : Math.floor(p.at / sampleMS);
    slots.set(slot, p);
  });
  return slots;
}

/**
 * @param {Measure} m
 * @param {Point | undefined} row
 */
function cell(m, row) {
  const value = row?.[m.key] ?? null;
  if (value === null) return make('td', 'n', '–');
  return make('td', 'n', (m.key === 'errors' && row?.codes) || number(value));
}

/**
 * table has a row for every 5 minutes, the newest first, and a column for each node.
 * @param {Measure} m
 * @param {NodeLoad[]} nodes
 */
function table(m, nodes) {
  const heads = [heading('col', 'From'), ...nodes.map((n) => heading('col', `Node ${n.node}`, 'n'))];
  const times = [...new Set(nodes.flatMap((n) => n.rows.map((r) => r.at)))].sort((a, b) => b - a);
  const rows = times.map((at) => make('tr', '', heading('row', clock(at)), ...nodes.map((n) => cell(m, n.rows.find((r) => r.at === at)))));
  return make('table', '', make('thead', '', make('tr', '', ...heads)), make('tbody', '', ...rows));
}

/**
 * addSection adds the parts of a measure that stay, so that an open table stays open.
 * @param {Measure} m
 */
function addSection(m) {
  const title = Object.assign(make('h3', '', m.title), { id: `${m.key}-title` });
  const figure = Object.assign(make('div', ''), { id: `${m.key}-chart` });
  const scroll = Object.assign(make('div', 'scroll'), { id: `${m.key}-table`, tabIndex: 0, role: 'group' });
  const hint = make('p', 'hint', `In intervals of 5 minutes${m.unit === ' ms' ? ', in milliseconds' : ''}.`);
  const section = make('section', '', title, make('p', 'hint', m.about), figure, make('details', '', make('summary', '', `${m.title} as a table`), hint, scroll));
  for (const e of [scroll, section]) e.setAttribute('aria-labelledby', title.id);
  $('measures').append(section);
  return new Chart(figure, m.unit);
}

const charts = measures.map(addSection);

/**
 * flag returns what a legend says in place of a node's latest value, or ''.
 * @param {Measure} m
 * @param {NodeLoad} n
 */
function flag(m, n) {
  if (n.missing) return 'no data';
  return m.key === 'commit' && n.disk_level === 'bad' ? 'slow disk' : '';
}

/** @param {Recent} r */
export function showRecent(r) {
  const slots = r.nodes.map((n) => bySlot(n.points));
  const used = slots.flatMap((s) => [...s.keys()]);
  const last = Math.max(Math.floor(Date.now() / sampleMS) - 1, ...used);
  const first = Math.max(last - hourMS / sampleMS, Math.min(last - shortestMS / sampleMS, ...used));
  const grid = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  fillText('recent-time', used.length ? 'Point at a chart or touch it to read its values.' : 'The first measurements appear after 10 s.');
  fill('missing', r.nodes.filter((n) => n.missing).map((n) => `No current data from node ${n.node}: ${n.missing}`), (lines) => lines.map((text) => make('li', 'badge bad', text)));
  measures.forEach((m, i) => {
    const lines = r.nodes.map((n, j) => ({ node: n.node, values: grid.map((slot) => slots[j].get(slot)?.[m.key] ?? null), flag: flag(m, n) }));
    charts[i].show(grid.map((slot) => (slot * sampleMS) / 1000), lines);
    fill(`${m.key}-table`, r.nodes.map((n) => [n.node, n.rows]), () => [table(m, r.nodes)]);
  });
}
