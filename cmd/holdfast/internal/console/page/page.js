'use strict';

const refreshMS = 1000;
// The state counts as old after this time. A refresh takes longer if a node does not respond.
const oldMS = 5000;

const $ = (id) => document.getElementById(id);

let paused = false;
let answered = 0; // when the cluster answered last
const shown = {}; // what each part of the page shows
let nodes = [];
let disks = {}; // by node: how long log commits take, and how urgent that is

// make returns an element. Text stays text, whatever it contains.
function make(tag, className, ...content) {
  const e = document.createElement(tag);
  if (className) e.className = className;
  e.append(...content.map((c) => (c instanceof Node ? c : String(c))));
  return e;
}

// withCode puts the parts of a text that are in backticks into code elements.
function withCode(text) {
  return text.split('`').map((part, i) => (i % 2 ? make('code', '', part) : part));
}

// fill replaces the content of an element if it has changed, so that selected text stays selected.
function fill(id, data, elements) {
  const text = JSON.stringify(data);
  if (shown[id] === text) return;
  shown[id] = text;
  $(id).replaceChildren(...elements(data));
}

function count(n, one, many) {
  return `${n} ${n === 1 ? one : many}`;
}

function problem(p) {
  const item = make('li', '', ...withCode(p.text));
  if (p.fix) item.append(make('p', '', 'Next step: ', ...withCode(p.fix)));
  return item;
}

function showProblems(s) {
  const title = s.problems.length ? count(s.problems.length, 'problem', 'problems') : 'No problems';
  fill('problems-title', title, (t) => [t]);
  document.title = `${title} – ${s.cluster}`;
  fill('problems', [s.health, s.problems, s.warnings], ([health, problems, warnings]) => [
    ...(health ? [make('li', 'ok', 'Health: ', health)] : []),
    ...problems.map(problem),
    ...warnings.map((w) => make('li', 'warning', 'Warning: ', ...withCode(w))),
  ]);
}

function nodeRow(n) {
  const [disk, level] = disks[n.node] || ['–', 'ok'];
  const name = make('th', '', n.node);
  name.scope = 'row';
  return make('tr', '', name, make('td', `badge ${n.level}`, n.state), make('td', '', n.zone || '–'), make('td', 'n', n.held), make('td', 'n', n.led),
    make('td', '', n.heard), make('td', level === 'ok' ? '' : `badge ${level}`, disk), make('td', '', n.address));
}

function showNodes() {
  fill('nodes', [nodes, disks], () => nodes.map(nodeRow));
}

function showDisks(found) {
  disks = found;
  showNodes();
}

function groupCell(g) {
  return make('li', g.level, make('b', '', g.name), g.leader ? `leader ${g.leader}` : 'no leader', make('span', `badge ${g.level}`, g.phase));
}

function moveRow(m) {
  const name = make('th', '', m.name);
  name.scope = 'row';
  return make('tr', '', name, make('td', '', m.holds), make('td', '', m.wanted), make('td', '', m.transferred));
}

function showState(s) {
  fill('cluster', s.cluster, (name) => [`Cluster ${name}`]);
  fill('size', s.size, (size) => [size]);
  showProblems(s);
  nodes = s.nodes;
  showNodes();
  fill('counts', [s.leaderless, s.under_replicated], ([leaderless, few]) => [
    make('span', leaderless ? 'badge bad' : '', `Without a leader: ${leaderless}`), ', ',
    make('span', few === '0' ? '' : 'badge warning', `under-replicated: ${few}`),
  ]);
  fill('partitions', s.groups, (groups) => groups.map(groupCell));
  fill('moving', s.moving, (moving) => [moving]);
  fill('moves', s.moves, (moves) => moves.map(moveRow));
  $('moves-table').hidden = !s.moves.length;
  $('state').hidden = false;
}

// showLost shows why the state could not be refreshed. An empty text hides the note.
function showLost(why) {
  fill('lost', why, withCode);
  $('lost').hidden = !why;
  document.body.classList.toggle('lost', why !== '');
  if (!why) return;
  const title = answered ? 'Last known state' : 'Nothing is known yet';
  fill('problems-title', title, (t) => [t]);
  document.title = 'No response – Holdfast console';
}

function showAge() {
  const old = answered > 0 && Date.now() - answered > oldMS;
  $('age').classList.toggle('bad', old);
  let text = answered ? `as of ${new Date(answered).toLocaleTimeString()}` : '';
  if (old) text += `, ${Math.round((Date.now() - answered) / 1000)} s ago`;
  fill('age', text, (t) => [t]);
}

// ask returns an answer of the console, or why there is none.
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
      showState(answer);
    }
    showLost(why);
    showAge();
  }
  setTimeout(refresh, refreshMS);
}

$('pause').addEventListener('click', () => {
  paused = !paused;
  $('pause').textContent = paused ? 'Resume' : 'Pause';
});
setInterval(showAge, refreshMS);
refresh();
