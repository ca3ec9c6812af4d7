// @ts-check
import { $, fill, fillText, heading, make, withCode } from './dom.js';
import { showPartitions } from './partitions.js';
import { showRecent } from './recent.js';

const refreshMS = 1000;
const recentMS = 10000;
// The state counts as old after this time. A refresh takes longer if a node does not respond.
const oldMS = 5000;

let paused = false;
let answered = 0; // when the cluster answered last
/** @type {Recent} */
let recent = { nodes: [] };

/** @param {Problem} p */
function problem(p) {
  const item = make('li', '', ...withCode(p.text));
  if (p.fix) item.append(make('p', '', 'Next step: ', ...withCode(p.fix)));
  return item;
}

/** @param {Overview} s */
function showProblems(s) {
  const problems = recent.slow ? [...s.problems, recent.slow] : s.problems;
  const title = problems.length === 1 ? '1 problem' : `${problems.length || 'No'} problems`;
  fillText('problems-title', title);
  document.title = `${title} – ${s.cluster}`;
  fill('problems', [s.health, problems, s.warnings], () => [
    ...(s.health && !problems.length ? [make('li', 'ok', 'Health: ', s.health)] : []),
    ...problems.map(problem),
    ...s.warnings.map((w) => make('li', 'warning', 'Warning: ', ...withCode(w))),
  ]);
}

/**
 * emphasis returns the classes of a value that needs attention, or is unknown.
 * @param {Reading} r
 */
function emphasis(r) {
  if (r.level !== 'ok') return `badge ${r.level}`;
  return r.text === 'unknown' ? 'dim' : '';
}

/** @param {Total} t */
function total(t) {
  return make('div', '', make('dt', 'hint', t.name), make('dd', `figure ${emphasis(t)}`, t.text), make('dd', 'hint', t.note));
}

/**
 * requestRate adds up the latest samples of the nodes that respond.
 * @returns {Total}
 */
function requestRate() {
  const latest = recent.nodes.flatMap((n) => (n.missing ? [] : n.points.slice(-1)));
  const sum = Math.round(latest.reduce((all, p) => all + p.requests, 0));
  const note = latest.length === recent.nodes.length ? 'all nodes' : `${latest.length} of ${recent.nodes.length} nodes`;
  return { name: 'Requests per second', text: latest.length ? sum.toLocaleString('en') : 'unknown', level: 'ok', note: latest.length ? `${note}, over 10 s` : '' };
}

/**
 * nodeRow labels each cell with its column, because narrow screens show a row as a card.
 * @param {NodeRow} n
 */
function nodeRow(n) {
  const load = recent.nodes.find((l) => l.node === n.node);
  /** @type {(r: Reading, className?: string) => HTMLElement} */
  const reading = (r, className = '') => make('td', `${className} ${emphasis(r)}`, r.text);
  const cells = [
    heading('row', n.node), make('td', `badge ${n.level}`, n.state), make('td', '', n.address), make('td', '', n.zone || '–'), reading(n.version, 'version'),
    make('td', 'n', n.held), make('td', 'n', n.led), reading(n.disk_used, 'n'), reading(n.disk_free, 'n'),
    reading({ text: load?.disk ?? '–', level: load?.disk_level ?? 'ok' }, 'n'), reading(n.certificate), make('td', '', n.heard),
  ];
  const columns = $('node-columns').children;
  cells.forEach((cell, i) => { cell.dataset.label = columns[i].textContent ?? ''; });
  return make('tr', '', ...cells);
}

/** @param {KeyspaceRow} k */
function keyspaceRow(k) {
  const figures = [k.keys, k.leases, k.size, k.history, k.quota, k.partition].map((figure) => make('td', 'n', figure));
  return make('tr', '', heading('row', k.name), make('td', `badge ${k.state.level}`, k.state.text), ...figures, make('td', '', k.served_by || '–'));
}

/** @param {MoveRow} m */
function moveRow(m) {
  return make('tr', '', heading('row', m.name), make('td', '', m.holds), make('td', '', m.wanted), make('td', '', m.transferred));
}

/** @param {Overview} s */
function showState(s) {
  fillText('cluster', `Cluster ${s.cluster}`);
  fillText('size', s.size);
  showProblems(s);
  fill('totals', [...s.totals, requestRate()], (totals) => totals.map(total));
  fill('nodes', [s.nodes, recent.nodes.map((n) => n.disk)], () => s.nodes.map(nodeRow));
  fill('keyspaces', s.keyspaces, (keyspaces) => keyspaces.map(keyspaceRow));
  $('keyspaces-section').hidden = !s.keyspaces.length;
  showPartitions(s);
  fillText('moving', s.moving);
  fill('moves', s.moves, (moves) => moves.map(moveRow));
  $('moves-table').hidden = !s.moves.length;
  $('state').hidden = false;
}

/**
 * showLost shows why the state could not be refreshed. An empty text hides the note.
 * @param {string} why
 */
function showLost(why) {
  fill('lost', why, withCode);
  $('lost').hidden = !why;
  document.body.classList.toggle('lost', why !== '');
  if (!why) return;
  fillText('problems-title', answered ? 'Last known state' : 'Nothing is known yet');
  document.title = 'No response – Holdfast console';
}

function showAge() {
  const old = answered > 0 && Date.now() - answered > oldMS;
  $('age').classList.toggle('bad', old);
  let text = answered ? `as of ${new Date(answered).toLocaleTimeString()}` : '';
  if (old) text += `, ${Math.round((Date.now() - answered) / 1000)} s ago`;
  fillText('age', text);
}

/**
 * ask returns a response of the console, or why there is none.
 * @param {string} path
 * @returns {Promise<{answer?: unknown, why?: string}>}
 */
async function ask(path) {
  try {
    const response = await fetch(path);
    const answer = await response.json();
    if (response.ok) return { answer };
    return { why: `The console cannot show the cluster: ${answer.error}${answer.next ? `\nNext step: ${answer.next}` : ''}` };
  } catch {
    return { why: 'The console does not respond. Start it again with `holdfast console`.' };
  }
}

async function refresh() {
  if (!paused) {
    const { answer, why = '' } = await ask('/state');
    if (answer) {
      answered = Date.now();
      showState(/** @type {Overview} */ (answer));
    }
    showLost(why);
    showAge();
  }
  setTimeout(refresh, refreshMS);
}

async function refreshRecent() {
  if (!paused) {
    const { answer, why = '' } = await ask('/recent');
    if (answer) {
      recent = /** @type {Recent} */ (answer);
      showRecent(recent);
    }
    fill('recent-lost', why && `The measurements of the last hour are unavailable. ${why}`, withCode);
    $('recent-lost').hidden = !why;
  }
  setTimeout(refreshRecent, recentMS);
}

$('pause').addEventListener('click', () => {
  paused = !paused;
  $('pause').textContent = paused ? 'Resume' : 'Pause';
});
setInterval(showAge, refreshMS);
refreshRecent();
refresh();
