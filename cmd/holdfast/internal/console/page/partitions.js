// @ts-check
import { $, fill, fillText, make } from './dom.js';

// Up to this many partitions, their sizes are shown from the start.
const fewPartitions = 64;

const filter = /** @type {HTMLSelectElement} */ ($('filter'));
const sizes = /** @type {HTMLInputElement} */ ($('sizes'));

const roles = { leader: 'leader', follower: 'follower', behind: 'down or behind', planned: 'to be added' };

/** @type {GroupCell[]} */
let groups = [];

/**
 * matches reports whether the filter selects a partition.
 * @param {GroupCell} g
 */
function matches(g) {
  const [kind, id] = filter.value.split(' ');
  if (kind === 'on') return g.replicas.some((r) => r.node === Number(id) && r.role !== 'planned');
  if (kind === 'led') return g.leader === Number(id);
  return kind !== 'unhealthy' || g.level !== 'ok';
}

/** @param {ReplicaCell} r */
function replica(r) {
  const chip = make('span', `replica ${r.role}`, r.node);
  chip.title = `node ${r.node}: ${roles[r.role]}`;
  chip.role = 'img';
  chip.ariaLabel = chip.title;
  return chip;
}

/** @param {GroupCell} g */
function card(g) {
  const item = make('li', g.level, make('b', '', g.name), make('span', 'replicas', ...g.replicas.map(replica)));
  if (g.level !== 'ok') item.append(make('span', `detail badge ${g.level}`, g.phase));
  if (g.contents) item.append(make('span', 'detail dim', g.contents));
  return item;
}

function showCards() {
  const selected = groups.filter(matches).map((g) => (sizes.checked ? g : { ...g, contents: '' }));
  fill('partitions', selected, () => selected.map(card));
  $('partitions').classList.toggle('sizes', sizes.checked);
  fillText('selected', filter.value === 'all' ? '' : `${selected.filter((g) => g.name !== 'metadata').length} of ${groups.length - 1}`);
}

/**
 * showFilter offers a filter for each node, and keeps the selection.
 * @param {number[]} nodes
 */
function showFilter(nodes) {
  const value = filter.value;
  fill('filter', nodes, () => [
    new Option('all partitions', 'all'),
    new Option('unhealthy or moving', 'unhealthy'),
    ...nodes.map((n) => new Option(`on node ${n}`, `on ${n}`)),
    ...nodes.map((n) => new Option(`led by node ${n}`, `led ${n}`)),
  ]);
  if (filter.value !== value) filter.value = value;
  if (!filter.value) filter.value = 'all';
}

/** @param {Overview} s */
export function showPartitions(s) {
  if (!groups.length) sizes.checked = s.groups.length - 1 <= fewPartitions;
  groups = s.groups;
  fill('counts', [s.leaderless, s.under_replicated], () => [
    make('span', s.leaderless ? 'badge bad' : '', `Without a leader: ${s.leaderless}`), ', ',
    make('span', s.under_replicated === '0' ? '' : 'badge warning', `under-replicated: ${s.under_replicated}`),
  ]);
  showFilter(s.nodes.map((n) => n.node));
  showCards();
}

filter.addEventListener('change', showCards);
sizes.addEventListener('change', showCards);
