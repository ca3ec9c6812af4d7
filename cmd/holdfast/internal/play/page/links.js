// @ts-check
// How links and the messages on them are drawn. A cut is shown by its shape, not only by its colour:
// the line is dashed and ends at a bar, and no message is drawn beyond that bar.

import { shape } from "./dom.js";

/** @import { Message } from "./recording.js" */
/** @typedef {{x: number, y: number}} Point */

const aside = 5; // pixels between the middle of a link and the lane of each direction
const halfGap = 9, halfBar = 8;

// Lane is one direction of a link.
export class Lane {
  /**
   * @param {Point} from
   * @param {Point} to
   * @param {number} gap where a cut is drawn, as a fraction of the way
   */
  constructor(from, to, gap) {
    this.from = from;
    this.length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    this.dx = (to.x - from.x) / this.length;
    this.dy = (to.y - from.y) / this.length;
    // bar is the distance from the sender at which a cut lane ends.
    this.bar = this.length * gap - halfGap;
  }

  /**
   * point is a distance away from the sender, and an offset to the right of the link.
   * @param {number} distance
   * @param {number} offset
   * @returns {Point}
   */
  point(distance, offset) {
    return { x: this.from.x + this.dx * distance - this.dy * offset, y: this.from.y + this.dy * distance + this.dx * offset };
  }
}

/**
 * @param {string} kind
 * @param {Point} a
 * @param {Point} b
 */
function line(kind, a, b) { return shape("line", { class: kind, x1: a.x, y1: a.y, x2: b.x, y2: b.y }); }

/**
 * drawLink draws a link between two processes: intact, with a gap, or, if only one direction is cut,
 * as an arrow in the direction that works beside a lane that ends at a bar.
 * @param {Lane} there
 * @param {Lane} back
 * @param {boolean} thereCut
 * @param {boolean} backCut
 */
export function drawLink(there, back, thereCut, backCut) {
  if (!thereCut && !backCut) return shape("g", { class: "link" }, line("open", there.from, back.from));
  if (thereCut && backCut) {
    return shape("g", { class: "link cut" }, ...[there, back].flatMap(lane => [
      line("stub", lane.point(lane.bar, 0), lane.from),
      line("bar", lane.point(lane.bar, -halfBar), lane.point(lane.bar, halfBar)),
    ]));
  }
  const [cut, open] = thereCut ? [there, back] : [back, there];
  const head = [open.point(open.bar + 5, aside), open.point(open.bar - 7, aside - 5), open.point(open.bar - 7, aside + 5)];
  return shape("g", { class: "link one-way" },
    line("open", open.point(0, aside), open.point(open.length, aside)),
    shape("polygon", { class: "arrow", points: head.map(p => `${p.x},${p.y}`).join(" ") }),
    line("stub", cut.point(cut.bar, aside), cut.point(0, aside)),
    line("bar", cut.point(cut.bar, -1), cut.point(cut.bar, aside + halfBar)));
}

/**
 * drawMessage draws a message on its lane.
 * @param {Message} m
 * @param {Lane} lane
 * @param {number} progress the fraction of its time in flight that has passed
 * @param {boolean} blocked whether the lane is cut, or the message is lost to a cut
 * @param {number} radius of the nodes, which a message leaves and reaches at their edge
 */
export function drawMessage(m, lane, progress, blocked, radius) {
  let distance = radius + Math.min(1, progress) * (lane.length - 2 * radius), lost = Boolean(m.lost);
  if (blocked) {
    // The message runs into the bar, and stays there as a cross.
    const stop = lane.bar - 10;
    lost &&= distance >= stop;
    distance = Math.min(distance, stop);
  } else if (lost) distance = (radius + distance) / 2;
  const { x, y } = lane.point(distance, aside);
  const dot = lost ? shape("path", { class: "lost", d: `M${x - 4} ${y - 4}l8 8m0 -8l-8 8` })
    : shape("circle", { class: "message " + m.kind + (m.answer ? " answer" : ""), cx: x, cy: y, r: m.kind === "heartbeat" || m.kind === "other" ? 4 : 6 });
  dot.append(shape("title", {}, m.text));
  return dot;
}
