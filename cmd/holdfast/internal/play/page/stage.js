// What the page shows of a recording at a time. Texts of users are only ever set as text.

// make makes an element with attributes and children.
export function make(tag, attributes = {}, ...children) {
  const e = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) if (value !== undefined && value !== false) e.setAttribute(name, value);
  e.append(...children);
  return e;
}

function shape(tag, attributes, text) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  if (text !== undefined) e.textContent = text;
  return e;
}

// last is the last item of a sorted list that began by a time.
function last(list, at) {
  let low = 0, high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (list[middle].at <= at) low = middle + 1; else high = middle;
  }
  return list[low - 1];
}

function add(lists, key, item) {
  lists[key] ||= [];
  lists[key].push(item);
}

const slot = 100000; // microseconds

// Recording finds what a recording has at a time.
export class Recording {
  constructor(data) {
    this.data = data;
    this.processes = {};
    this.replicas = {};
    for (const p of data.processes) add(this.processes, p.node, p);
    for (const r of data.replicas) add(this.replicas, r.node + "/" + r.group, r);
    this.entries = new Map(data.entries.map(e => [e.group + "/" + e.index + "/" + e.term, e.text]));
    const delays = data.messages.filter(m => !m.lost && m.end > m.at).map(m => m.end - m.at).sort((a, b) => a - b);
    this.delay = delays[delays.length >> 1] || 25000; // for messages that are lost at once
    this.slots = [];
    const moments = new Set([0, data.length]);
    for (const m of data.messages) {
      m.until = m.end < 0 ? data.length : m.lost ? Math.max(m.end, m.at + this.delay) : m.end;
      for (let i = Math.floor(m.at / slot); i <= Math.floor(m.until / slot); i++) add(this.slots, i, m);
      moments.add(m.at);
      if (m.end >= 0) moments.add(m.end);
    }
    for (const r of data.replicas) moments.add(r.at);
    for (const e of data.events) moments.add(e.at);
    this.moments = [...moments].sort((a, b) => a - b);
  }

  process(node, at) { return last(this.processes[node] || [], at)?.state || "down"; }
  replica(node, group, at) {
    const r = last(this.replicas[node + "/" + group] || [], at);
    return r?.role ? r : null;
  }
  entry(group, index, term) { return this.entries.get(group + "/" + index + "/" + term) || ""; }
  messages(at) { return (this.slots[Math.floor(at / slot)] || []).filter(m => m.at <= at && at < m.until); }
  faults(at) { return this.data.faults.filter(f => f.at <= at && (f.end < 0 || at < f.end)); }
  events(at) { return this.data.events.filter(e => e.at <= at); }
  // near is the next moment after a time, or before it.
  near(at, forward, moments = this.moments) {
    return forward ? moments.find(m => m > at) : moments.findLast(m => m < at);
  }
  // leader is the node that leads a group in the highest term.
  leader(group, at) {
    let found = null;
    for (let n = 1; n <= this.data.nodes; n++) {
      const r = this.replica(n, group, at);
      if (r?.role === "leader" && this.process(n, at) === "up" && (!found || r.term > found.term)) found = r;
    }
    return found;
  }
}

const troubles = {
  isolate: "cut off", split: "cut off", "one-way": "cut off one way", "slow-disk": "slow disk", "stall-disk": "disk stalls", "hang-disk": "disk hangs",
  clog: "messages delayed", drain: "drained", "slow-process": "slow", "slow-apply": "slow",
};

// Stage draws nodes, clients and messages.
export class Stage {
  constructor(svg) { this.svg = svg; this.drawn = ""; }

  layout(rec) {
    const w = this.svg.clientWidth, h = this.svg.clientHeight, narrow = w < 560;
    this.svg.setAttribute("viewBox", `0 0 ${w} ${h}`);
    const { nodes, clients } = rec.data;
    // Above and below the nodes there is room for their texts, and for the clients of a narrow stage.
    const top = narrow ? 104 : 60, bottom = h - 78;
    const cx = narrow ? w / 2 : w / 2 + 60, rx = narrow ? w / 2 - 56 : Math.min(w / 2 - 130, 270);
    const cy = (top + bottom) / 2, ry = (bottom - top) / 2;
    this.places = {};
    for (let n = 1; n <= nodes; n++) {
      const angle = 2 * Math.PI * (n - 1) / nodes - Math.PI / 2;
      this.places[n] = nodes === 1 ? [cx, cy] : [cx + rx * Math.cos(angle), cy + ry * Math.sin(angle)];
    }
    for (let c = 1; c <= clients; c++) {
      this.places[-c] = narrow ? [36 + (w - 72) * (clients === 1 ? 0 : (c - 1) / (clients - 1)), 22] : [56, h * c / (clients + 1)];
    }
    return { w, h };
  }

  draw(rec, at) {
    const key = this.svg.clientWidth + "/" + this.svg.clientHeight;
    if (this.rec !== rec || this.size !== key) {
      this.rec = rec;
      this.size = key;
      this.drawn = "";
      this.layout(rec);
      this.still = shape("g", {});
      this.moving = shape("g", {});
      this.svg.replaceChildren(this.still, this.moving);
    }
    const states = this.states(rec, at), now = JSON.stringify(states);
    if (now !== this.drawn) {
      this.drawn = now;
      this.drawNodes(rec, states);
    }
    this.drawMessages(rec, at);
  }

  // states has what is drawn of each node.
  states(rec, at) {
    const faults = rec.faults(at), broken = rec.data.verdict.violations?.filter(v => v.at && v.at <= at) || [], list = [];
    for (let n = 1; n <= rec.data.nodes; n++) {
      const process = rec.process(n, at), mine = faults.filter(f => f.nodes?.includes(n)).map(f => f.kind);
      const up = process === "up" || process === "paused";
      const held = !up ? [] : rec.data.groups.map(g => ({ name: g.name, partition: g.partition, replica: rec.replica(n, g.id, at) })).filter(g => g.replica);
      const main = rec.data.groups.length === 1 ? held[0]?.replica : null;
      const leads = held.filter(g => g.replica.role === "leader");
      let text = process === "up" ? "" : process;
      if (process === "down" && n > rec.data.nodes - rec.data.spares && !rec.processes[n]?.some(p => p.state === "up" && p.at <= at)) text = "spare";
      else if (process === "up" && main) text = `${main.role}, term ${main.term}`;
      else if (process === "up") text = leads.length ? `leads ${leads.length} of ${held.length}` : `holds ${held.length}`;
      list.push({
        role: process !== "up" ? "off" : main ? main.role : leads.length ? "leader" : "follower", text,
        cut: mine.some(k => k === "isolate" || k === "split" || k === "one-way"),
        trouble: broken.some(v => v.node === n) ? "violates a guarantee" : [...new Set(mine.map(k => troubles[k]).filter(Boolean))].join(", "),
        chips: process === "up" ? held.filter(g => g.partition).map(g => [g.name.replace("partition ", ""), g.replica.role === "leader"]) : [],
      });
    }
    return list;
  }

  drawNodes(rec, states) {
    const parts = [], r = 27;
    for (let a = 1; a <= rec.data.nodes; a++) {
      for (let b = a + 1; b <= rec.data.nodes; b++) {
        const [x1, y1] = this.places[a], [x2, y2] = this.places[b];
        parts.push(shape("line", { class: "link", x1, y1, x2, y2 }));
      }
    }
    for (let c = 1; c <= rec.data.clients; c++) {
      const [x, y] = this.places[-c];
      parts.push(shape("rect", { class: "client", x: x - 32, y: y - 15, width: 64, height: 30, rx: 6 }),
        shape("text", { x, y: y + 5 }, rec.data.clients === 1 ? "client" : "client " + c));
    }
    states.forEach((s, i) => {
      const [x, y] = this.places[i + 1], g = shape("g", { class: s.role });
      if (s.cut) g.append(shape("circle", { class: "fence", cx: x, cy: y, r: r + 9 }));
      g.append(shape("circle", { class: "body", cx: x, cy: y, r }), shape("text", { class: "number", x, y: y + 7 }, i + 1));
      g.append(shape("text", { x, y: y + r + 22 }, s.text));
      if (s.trouble) g.append(shape("text", { class: "trouble", x, y: y - r - 14 }, s.trouble));
      s.chips.forEach(([name, leads], j) => {
        const left = x + (j - s.chips.length / 2) * 20;
        g.append(shape("rect", { class: leads ? "chip leads" : "chip", x: left + 1.5, y: y + r + 28, width: 17, height: 15, rx: 3 }),
          shape("text", { class: leads ? "chiptext leads" : "chiptext", x: left + 10, y: y + r + 39.5 }, name));
      });
      parts.push(g);
    });
    this.still.replaceChildren(...parts);
  }

  drawMessages(rec, at) {
    this.moving.replaceChildren(...rec.messages(at).map(m => {
      const [x1, y1] = this.places[m.from], [x2, y2] = this.places[m.to];
      const long = m.end < 0 ? this.rec.delay * 2 : m.until - m.at;
      let way = Math.min(0.94, (at - m.at) / long);
      if (m.lost) way *= 0.5;
      // Both directions of a link are next to each other.
      const length = Math.hypot(x2 - x1, y2 - y1) || 1, aside = 5;
      const x = x1 + (x2 - x1) * way - (y2 - y1) / length * aside, y = y1 + (y2 - y1) * way + (x2 - x1) / length * aside;
      const dot = m.lost ? shape("text", { class: "lost", x, y: y + 6 }, "×")
        : shape("circle", { class: "message " + m.kind + (m.answer ? " answer" : ""), cx: x, cy: y, r: m.kind === "heartbeat" || m.kind === "other" ? 4 : 6 });
      dot.append(shape("title", {}, m.text));
      return dot;
    }));
  }
}

// name is what a process is called.
export function name(rec, number) {
  if (number > 0) return "node " + number;
  return rec.data.clients === 1 ? "client" : "client " + -number;
}

// drawLogs shows the newest entries of all logs of a group.
export function drawLogs(table, rec, group, at) {
  const rows = [];
  let end = 0;
  for (let n = 1; n <= rec.data.nodes; n++) {
    const r = rec.replica(n, group, at);
    if (r) rows.push(r);
    end = Math.max(end, r ? r.last : 0);
  }
  const columns = Math.max(3, Math.min(12, Math.floor((table.parentElement.clientWidth - 110) / 76))), first = Math.max(1, end - columns + 1);
  const key = JSON.stringify([group, first, rows.map(r => [r.node, rec.process(r.node, at), r.last, r.durable, r.commit, r.terms])]);
  if (table.drawn === key && table.rec === rec) return;
  table.drawn = key;
  table.rec = rec;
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

// drawPlacement shows which node leads and holds which partition.
export function drawPlacement(place, rec, at) {
  if (rec.data.groups.length === 1) {
    place.replaceChildren();
    place.drawn = "";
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
  const key = JSON.stringify(cells);
  if (place.drawn === key) return;
  place.drawn = key;
  const head = make("tr", {}, make("th", {}, ""), ...cells[0].map((_, i) => make("th", { scope: "col" }, "node " + (i + 1))));
  const body = cells.map((row, i) => make("tr", {}, make("th", { scope: "row" }, rec.data.groups[i].name), ...row.map(c => make("td", { class: c }, c))));
  place.replaceChildren(make("div", { class: "scroll" }, make("table", {}, make("thead", {}, head), make("tbody", {}, ...body))));
}
