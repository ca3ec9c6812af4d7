// @ts-check
// The tables below the stage: the logs, and the placement of partitions.

import { changed, make } from "./dom.js";

/** @import { Recording } from "./recording.js" */

/**
 * drawLogs shows the newest entries of all logs of a group.
 * @param {HTMLElement} table
 * @param {Recording} rec
 * @param {number} group
 * @param {number} at
 */
export function drawLogs(table, rec, group, at) {
  const rows = [];
  let end = 0;
  for (let n = 1; n <= rec.data.nodes; n++) {
    const r = rec.replica(n, group, at);
    if (r) rows.push(r);
    end = Math.max(end, r ? r.last : 0);
  }
  const width = table.parentElement?.clientWidth ?? 0;
  const columns = Math.max(3, Math.min(12, Math.floor((width - 110) / 76))), first = Math.max(1, end - columns + 1);
  if (!changed(table, [group, first, rows.map(r => [r.node, rec.process(r.node, at), r.last, r.durable, r.commit, r.terms])], rec)) return;
  const head = make("tr", {}, make("th", {}, ""));
  for (let i = first; i <= end; i++) head.append(make("th", { scope: "col" }, String(i)));
  const body = rows.map(r => {
    const down = rec.process(r.node, at) === "down";
    const tr = make("tr", { class: down && "down" }, make("th", { scope: "row" }, `Node ${r.node}${down ? " (down)" : ""}`));
    const terms = r.terms || [];
    if (r.last < first) tr.append(make("td", { class: "behind", colspan: end - first + 1 }, `has entries up to ${r.last}`));
    for (let i = first; i <= end && r.last >= first; i++) {
      const term = terms[terms.length - 1 - (r.last - i)];
      if (i > r.last || term === undefined) {
        tr.append(make("td", {}));
        continue;
      }
      const state = [i > r.durable && "not on disk yet", i > r.commit ? "not known to be committed" : "committed"].filter(Boolean).join(", ");
      const text = rec.entry(group, i, term), kind = `t${term % 6}${i > r.durable ? " memory" : ""}${i > r.commit ? " open" : ""}`;
      tr.append(make("td", {}, make("div", { class: kind, title: `${text} (term ${term}, ${state})` }, text)));
    }
    return tr;
  });
  table.replaceChildren(make("thead", {}, head), make("tbody", {}, ...body));
}

/**
 * drawPlacement shows which node leads and holds which partition.
 * @param {HTMLElement} place
 * @param {Recording} rec
 * @param {number} at
 */
export function drawPlacement(place, rec, at) {
  if (rec.data.groups.length === 1) {
    if (changed(place, null)) place.replaceChildren();
    return;
  }
  const cells = rec.data.groups.map(g => {
    const row = [];
    for (let n = 1; n <= rec.data.nodes; n++) {
      const r = rec.replica(n, g.id, at);
      row.push(!r ? "" : rec.process(n, at) === "down" ? "down" : r.role === "leader" ? "leads" : "holds");
    }
    return row;
  });
  if (!changed(place, cells)) return;
  const head = make("tr", {}, make("th", {}, ""), ...cells[0].map((_, i) => make("th", { scope: "col" }, "node " + (i + 1))));
  const body = cells.map((row, i) => make("tr", {}, make("th", { scope: "row" }, rec.data.groups[i].name), ...row.map(c => make("td", { class: c }, c))));
  place.replaceChildren(make("div", { class: "scroll" }, make("table", {}, make("thead", {}, head), make("tbody", {}, ...body))));
}
