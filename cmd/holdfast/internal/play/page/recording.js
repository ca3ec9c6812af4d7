// @ts-check
// A recording from the server, indexed by time. The types mirror testsuite/sim/play/recording.go, which
// documents their fields. Times are microseconds.

/**
 * @typedef {{id: number, name: string, partition?: boolean}} Group
 * @typedef {{at: number, node: number, state: string}} Process
 * @typedef {{at: number, node: number, group: number, role: string, term: number, last: number, durable: number, commit: number, terms?: number[]}} Replica
 * @typedef {{group: number, index: number, term: number, text: string}} Entry
 * @typedef {{at: number, end: number, from: number, to: number, kind: string, answer?: boolean, text: string, lost?: string}} Message
 * @typedef {{at: number, end: number, what: string, outcome?: string, answer?: string}} ClientRequest
 * @typedef {{at: number, text: string, kind: string}} RunEvent
 * @typedef {{at: number, end: number, kind: string, nodes?: number[]}} Fault
 * @typedef {{at: number, end: number, from: number, to: number}} CutLink
 * @typedef {{at: number, promise: string, message: string, others?: string[], node?: number}} Violation
 * @typedef {{outcome: string, meaning: string, reasons?: string[], violations?: Violation[]}} Verdict
 */

/**
 * @typedef {object} Data
 * @property {number} length
 * @property {number} healed
 * @property {number} nodes
 * @property {number} spares
 * @property {number} clients
 * @property {Group[]} groups
 * @property {Process[]} processes
 * @property {Replica[]} replicas
 * @property {Entry[]} entries
 * @property {Message[]} messages
 * @property {ClientRequest[]} requests
 * @property {RunEvent[]} events
 * @property {Fault[]} faults
 * @property {CutLink[]} cuts
 * @property {Verdict} verdict
 * @property {number} [messages_end]
 */

/**
 * last is the last item of a sorted list that began by a time.
 * @template {{at: number}} T
 * @param {T[]} list
 * @param {number} at
 * @returns {T | undefined}
 */
function last(list, at) {
  let low = 0, high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (list[middle].at <= at) low = middle + 1; else high = middle;
  }
  return list[low - 1];
}

/**
 * @template T
 * @param {Record<string, T[]>} lists
 * @param {string | number} key
 * @param {T} item
 */
function add(lists, key, item) {
  lists[key] ||= [];
  lists[key].push(item);
}

const slot = 100000; // microseconds

// Recording finds what a recording has at a time.
export class Recording {
  /** @param {Data} data */
  constructor(data) {
    this.data = data;
    /** @type {Record<string, Process[]>} */
    this.processes = {};
    /** @type {Record<string, Replica[]>} */
    this.replicas = {};
    for (const p of data.processes) add(this.processes, p.node, p);
    for (const r of data.replicas) add(this.replicas, r.node + "/" + r.group, r);
    this.entries = new Map(data.entries.map(e => [e.group + "/" + e.index + "/" + e.term, e.text]));
    const delays = data.messages.filter(m => !m.lost && m.end > m.at).map(m => m.end - m.at).sort((a, b) => a - b);
    this.delay = delays[delays.length >> 1] || 25000; // for messages that are lost at once
    /** @type {Record<string, Message[]>} */
    this.slots = {};
    const moments = new Set([0, data.length]);
    for (const m of data.messages) {
      for (let i = Math.floor(m.at / slot); i <= Math.floor(this.until(m) / slot); i++) add(this.slots, i, m);
      moments.add(m.at);
      if (m.end >= 0) moments.add(m.end);
    }
    for (const r of data.replicas) moments.add(r.at);
    for (const e of data.events) moments.add(e.at);
    for (const c of data.cuts) moments.add(c.at).add(Math.max(c.at, c.end));
    this.moments = [...moments].sort((a, b) => a - b);
  }

  /**
   * until is when a message is no longer drawn.
   * @param {Message} m
   */
  until(m) { return m.end < 0 ? this.data.length : m.lost ? Math.max(m.end, m.at + this.delay) : m.end; }

  /**
   * @param {number} node
   * @param {number} at
   */
  process(node, at) { return last(this.processes[node] || [], at)?.state || "down"; }

  /**
   * @param {number} node
   * @param {number} group
   * @param {number} at
   */
  replica(node, group, at) {
    const r = last(this.replicas[node + "/" + group] || [], at);
    return r?.role ? r : null;
  }

  /**
   * @param {number} group
   * @param {number} index
   * @param {number} term
   */
  entry(group, index, term) { return this.entries.get(group + "/" + index + "/" + term) || ""; }

  /** @param {number} at */
  messages(at) { return (this.slots[Math.floor(at / slot)] || []).filter(m => m.at <= at && at < this.until(m)); }

  /** @param {number} at */
  faults(at) { return this.data.faults.filter(f => f.at <= at && (f.end < 0 || at < f.end)); }

  /** @param {number} at */
  events(at) { return this.data.events.filter(e => e.at <= at); }

  /** @param {number} at */
  cuts(at) { return this.data.cuts.filter(c => c.at <= at && (c.end < 0 || at < c.end)); }

  /**
   * near is the next moment after a time, or before it.
   * @param {number} at
   * @param {boolean} forward
   */
  near(at, forward, moments = this.moments) {
    return forward ? moments.find(m => m > at) : moments.findLast(m => m < at);
  }

  /**
   * leader is the replica that leads a group in the highest term.
   * @param {number} group
   * @param {number} at
   */
  leader(group, at) {
    /** @type {Replica | null} */
    let found = null;
    for (let n = 1; n <= this.data.nodes; n++) {
      const r = this.replica(n, group, at);
      if (r?.role === "leader" && this.process(n, at) === "up" && (!found || r.term > found.term)) found = r;
    }
    return found;
  }
}

/**
 * name is what a process is called.
 * @param {Recording} rec
 * @param {number} number
 */
export function name(rec, number) {
  if (number > 0) return "node " + number;
  return rec.data.clients === 1 ? "client" : "client " + -number;
}
