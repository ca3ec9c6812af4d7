// @ts-check
// The stage: nodes, clients, the links between them, and messages in flight.

import { changed, shape } from "./dom.js";
import { Lane, drawLink, drawMessage } from "./links.js";
import { name } from "./recording.js";

/** @import { Point } from "./links.js" */
/** @import { Recording } from "./recording.js" */

/** @typedef {(from: number, to: number) => boolean} IsCut */

/**
 * @typedef {object} NodeState what is drawn of a node
 * @property {string} role
 * @property {string} text
 * @property {boolean} isolated
 * @property {string[]} troubles
 * @property {{name: string, leads: boolean}[]} chips its partitions
 */

/** @type {Record<string, string>} */
const troubles = {
  "slow-disk": "slow disk", "stall-disk": "disk stalls", "hang-disk": "disk hangs",
  clog: "messages delayed", drain: "drained", "slow-process": "slow", "slow-apply": "slow",
};

const lineHeight = 16;

/** @param {number} n */
const upTo = n => Array.from({ length: n }, (_, i) => i + 1);

/**
 * nodeState describes a node at a time.
 * @param {Recording} rec
 * @param {number} n
 * @param {number} at
 * @param {IsCut} isCut
 * @returns {NodeState}
 */
function nodeState(rec, n, at, isCut) {
  const { nodes, spares, groups, verdict } = rec.data, process = rec.process(n, at);
  const held = process !== "up" ? [] : groups.flatMap(group => {
    const replica = rec.replica(n, group.id, at);
    return replica ? [{ group, replica }] : [];
  });
  const main = groups.length === 1 ? held[0]?.replica : null, leads = held.filter(h => h.replica.role === "leader").length;
  let text = process;
  if (process === "down" && n > nodes - spares && !rec.processes[n]?.some(p => p.state === "up" && p.at <= at)) text = "spare";
  else if (main) text = `${main.role}, term ${main.term}`;
  else if (process === "up") text = leads ? `leads ${leads} of ${held.length}` : `holds ${held.length}`;

  const others = upTo(nodes).filter(o => o !== n);
  const mute = nodes > 1 && others.every(o => isCut(n, o)), deaf = nodes > 1 && others.every(o => isCut(o, n));
  const network = mute && deaf ? "cut off" : mute ? "cannot send" : deaf ? "cannot receive" : "";
  const faults = rec.faults(at).filter(f => f.nodes?.includes(n)).map(f => troubles[f.kind]);
  const violates = verdict.violations?.some(v => v.at && v.at <= at && v.node === n);
  return {
    role: process !== "up" ? "off" : main ? main.role : leads ? "leader" : "follower", text, isolated: mute && deaf,
    troubles: violates ? ["violates a guarantee"] : [...new Set([network, ...faults])].filter(Boolean),
    chips: held.filter(h => h.group.partition).map(h => ({ name: h.group.name.replace("partition ", ""), leads: h.replica.role === "leader" })),
  };
}

/**
 * spread scales numbers so that they fill a range.
 * @param {number[]} values
 * @param {number} from
 * @param {number} to
 */
function spread(values, from, to) {
  const low = Math.min(...values), range = Math.max(...values) - low;
  return values.map(v => from + (to - from) * (range < 1e-6 ? 0.5 : (v - low) / range));
}

// Layout places the nodes on a ring, and the clients to the left of it or, on a narrow stage, above.
class Layout {
  /**
   * @param {Recording} rec
   * @param {number} width
   * @param {number} height
   */
  constructor(rec, width, height) {
    const { nodes, clients, groups } = rec.data, narrow = width < 560;
    this.width = width;
    this.nodes = nodes;
    this.radius = narrow ? 18 : nodes > 6 ? 22 : 27;
    this.crowded = narrow && nodes > 3;
    this.letter = narrow ? 7.2 : 7.8; // an upper bound of the average width of a letter
    /** @type {Record<number, Point>} */
    this.places = {};

    // The texts of a node are outside the ring, where no link crosses them.
    const texts = this.radius + 8 + lineHeight * (groups.length > 1 || this.crowded ? 3 : 2);
    const clientRow = narrow && (clients > 1 || this.crowded) ? 26 : 0;
    const centre = narrow ? width / 2 : width / 2 + 50, reach = narrow ? width / 2 - 44 : Math.min(width / 2 - 140, 270);
    const angles = upTo(nodes).map(n => 2 * Math.PI * (n - (nodes % 2 ? 1 : 1.5)) / nodes);
    const xs = spread(angles.map(Math.sin), centre - reach, centre + reach);
    const ys = spread(angles.map(a => -Math.cos(a)), clientRow + texts, height - texts);
    for (const n of upTo(nodes)) this.places[n] = { x: xs[n - 1], y: ys[n - 1] };
    this.middle = (clientRow + height) / 2;

    const room = (narrow ? width : height) / clients;
    this.clientWidth = narrow ? Math.min(64, room - 2) : 68;
    this.clientHeight = narrow ? 22 : Math.min(30, room - 2);
    for (const c of upTo(clients)) {
      const along = room * (c - 0.5);
      this.places[-c] = !narrow ? { x: 44, y: along } : clients > 1 ? { x: along, y: 12 } : { x: 33, y: clientRow ? 12 : texts };
    }
  }

  /**
   * @param {number} from
   * @param {number} to
   */
  lane(from, to) {
    // The links between opposite nodes all meet in the centre, so their gaps are elsewhere.
    const opposite = this.nodes > 2 && from > 0 && to > 0 && 2 * Math.abs(from - to) === this.nodes;
    return new Lane(this.places[from], this.places[to], !opposite ? 0.5 : from < to ? 0.34 : 0.66);
  }

  /**
   * centred returns the x of something that is centred on a node as far as the stage allows.
   * @param {number} x
   * @param {number} width
   */
  centred(x, width) { return Math.max(width / 2, Math.min(this.width - width / 2, x)); }
}

/**
 * @param {Layout} layout
 * @param {number} n
 * @param {NodeState} s
 */
function drawNode(layout, n, s) {
  const { x, y } = layout.places[n], r = layout.radius, g = shape("g", { class: s.role, "data-node": n });
  if (s.isolated) g.append(shape("circle", { class: "fence", cx: x, cy: y, r: r + 5 }));
  g.append(shape("circle", { class: "body", cx: x, cy: y, r }), shape("text", { class: "number", x, y }, String(n)));
  const outward = y < layout.middle - 1 ? -1 : 1;
  const lines = layout.crowded ? s.text.split(", ") : [s.text];
  let row = y + outward * (r - 1);
  for (const text of outward > 0 ? lines : lines.toReversed()) {
    row += outward * lineHeight;
    g.append(shape("text", { class: "label", x: layout.centred(x, text.length * layout.letter), y: row }, text));
  }
  if (s.chips.length) row += outward * lineHeight;
  for (const [i, chip] of s.chips.entries()) {
    const middle = layout.centred(x, s.chips.length * 18) + (i + 0.5 - s.chips.length / 2) * 18, leads = chip.leads ? " leads" : "";
    g.append(shape("rect", { class: "chip" + leads, x: middle - 7.5, y: row - 7, width: 15, height: 14, rx: 3 }),
      shape("text", { class: "chiptext" + leads, x: middle, y: row }, chip.name));
  }
  if (s.troubles.length) {
    const all = s.troubles.join(", "), text = layout.crowded && s.troubles.length > 1 ? `${s.troubles[0]} +${s.troubles.length - 1}` : all;
    g.append(shape("title", {}, all),
      shape("text", { class: "label trouble", x: layout.centred(x, text.length * (layout.letter + 1)), y: row + outward * lineHeight }, text));
  }
  return g;
}

/**
 * @param {Layout} layout
 * @param {Recording} rec
 * @param {number} c
 */
function drawClient(layout, rec, c) {
  const { x, y } = layout.places[-c], width = layout.clientWidth, height = layout.clientHeight;
  const text = name(rec, -c), short = text.length * layout.letter > width;
  return shape("g", {}, shape("title", {}, text),
    shape("rect", { class: "client", x: x - width / 2, y: y - height / 2, width, height, rx: 6 }), shape("text", { x, y }, short ? String(c) : text));
}

/**
 * drawLinks draws the links between nodes, and those links of clients that are cut.
 * @param {Layout} layout
 * @param {Recording} rec
 * @param {IsCut} isCut
 */
function drawLinks(layout, rec, isCut) {
  const { nodes, clients } = rec.data, links = [], cuts = [];
  for (const a of [...upTo(clients).map(c => -c), ...upTo(nodes)]) {
    for (const b of upTo(nodes).filter(n => n > a)) {
      const there = isCut(a, b), back = isCut(b, a);
      if (a < 0 && !there && !back) continue;
      const link = drawLink(layout.lane(a, b), layout.lane(b, a), there, back);
      link.setAttribute("data-link", `${a} ${b}`);
      link.classList.toggle("faint", a < 0 && clients > 2);
      links.push(link);
      if (!there && !back) continue;
      const [from, to] = (there ? [a, b] : [b, a]).map(p => name(rec, p));
      const text = there && back ? `The link between ${from} and ${to} is cut.` : `The link from ${from} to ${to} is cut.`;
      link.append(shape("title", {}, text));
      cuts.push(text);
    }
  }
  return { links, cuts };
}

export class Stage {
  /** @param {SVGSVGElement} svg */
  constructor(svg) {
    this.svg = svg;
    this.still = shape("g");
    this.moving = shape("g");
    /** @type {Layout | undefined} */
    this.layout = undefined;
    svg.replaceChildren(this.still, this.moving);
  }

  /**
   * @param {Recording} rec
   * @param {number} at
   */
  draw(rec, at) {
    const { clientWidth, clientHeight } = this.svg;
    if (changed(this.svg, [clientWidth, clientHeight], rec) || !this.layout) {
      this.svg.setAttribute("viewBox", `0 0 ${clientWidth} ${clientHeight}`);
      this.layout = new Layout(rec, clientWidth, clientHeight);
    }
    const layout = this.layout, cut = new Set(rec.cuts(at).map(c => `${c.from} ${c.to}`));
    /** @type {IsCut} */
    const isCut = (from, to) => cut.has(`${from} ${to}`);
    const states = upTo(rec.data.nodes).map(n => nodeState(rec, n, at, isCut));
    if (changed(this.still, [states, ...cut], layout)) {
      const { links, cuts } = drawLinks(layout, rec, isCut);
      this.still.replaceChildren(...links, ...upTo(rec.data.clients).map(c => drawClient(layout, rec, c)), ...states.map((s, i) => drawNode(layout, i + 1, s)));
      this.svg.setAttribute("aria-label", ["Nodes, clients and messages.", ...cuts].join(" "));
    }
    this.moving.replaceChildren(...rec.messages(at).map(m => {
      const flight = m.end < 0 ? rec.delay * 2 : rec.until(m) - m.at;
      const blocked = isCut(m.from, m.to) || m.lost === "the link is cut";
      const dot = drawMessage(m, layout.lane(m.from, m.to), (at - m.at) / flight, blocked, layout.radius + 4);
      dot.setAttribute("data-way", `${m.from} ${m.to}`);
      return dot;
    }));
  }

  /**
   * nodeAt returns the node that a click hit or nearly hit.
   * @param {MouseEvent} click
   */
  nodeAt(click) {
    const layout = this.layout, box = this.svg.getBoundingClientRect();
    return layout && upTo(layout.nodes).find(n => Math.hypot(box.x + layout.places[n].x - click.x, box.y + layout.places[n].y - click.y) < layout.radius + 10);
  }
}
