// @ts-check
// The page: time, controls, and what the server answers.

import { changed, element, make, shape } from "./dom.js";
import * as guide from "./guide.js";
import { Recording, name } from "./recording.js";
import * as scripts from "./script.js";
import { Stage } from "./stage.js";
import { drawLogs, drawPlacement } from "./tables.js";
import { describeVerdict } from "./verdict.js";

/** @import { ClientRequest, Data, RunEvent, Verdict } from "./recording.js" */
/** @import { Action, Script } from "./script.js" */
/** @typedef {{id: string, title: string, source: string, partitions: boolean}} Bug */

/** @param {string} id */
const $ = id => element(id, HTMLElement);
const ui = {
  when: element("when", HTMLInputElement),
  group: element("group", HTMLSelectElement),
  speed: element("speed", HTMLSelectElement),
  cluster: element("cluster", HTMLSelectElement),
  seed: element("seed", HTMLInputElement),
  key: element("key", HTMLInputElement),
  value: element("value", HTMLInputElement),
  troubleSeed: element("trouble-seed", HTMLInputElement),
  file: element("file", HTMLInputElement),
  begin: element("begin", HTMLFormElement),
  simplify: element("simplify", HTMLButtonElement),
  chosen: element("chosen", HTMLSelectElement),
};
const longest = 120e6, ahead = 12e6; // microseconds
/** @type {Record<string, string>} */
const opposite = { cut: "reconnect", kill: "restart", slow: "normal", drain: "undrain" };
/** @type {Record<string, string[]>} */
const labels = { cut: ["Cut off", "Reconnect"], kill: ["Kill", "Restart"], slow: ["Slow disk", "Fast disk"], drain: ["Drain", "Undrain"], join: ["Join"] };

const stage = new Stage(element("stage", SVGSVGElement));
/** @type {Script} */
let script = { cluster: "group", seed: 1, actions: [] };
/** @type {Recording} It is undefined until the first script is loaded. */
let rec;
let recorded = script; // the script of rec, which lags while the server executes a new one
/** @type {Verdict | null} */
let judged = null;
let now = 0, playing = false, asked = 0, extending = false;

/** @param {number} at */
const clock = at => (at / 1e6).toFixed(3) + " s";
const reduced = matchMedia("(prefers-reduced-motion: reduce)").matches;

/**
 * complain shows an error, or hides the last one.
 * @param {unknown} [error]
 */
function complain(error) {
  $("error-text").textContent = error instanceof Error ? error.message : String(error ?? "");
  $("error").hidden = !error;
}

/**
 * load executes the script and shows it at a time.
 * @param {number} at
 */
async function load(at, judge = false) {
  const mine = ++asked, final = script.actions.at(-1)?.at || 0;
  const length = judge ? Math.max(1, Math.round(at)) : Math.min(longest, Math.ceil((Math.max(at, final) + ahead) / 1e6) * 1e6);
  /** @type {Data} */
  const data = await scripts.ask("/run", { script, length, judge });
  if (mine !== asked) return false; // a later request replaces this one
  recorded = script;
  rec = new Recording(data);
  judged = data.verdict.outcome ? data.verdict : null;
  ui.when.max = String(data.length);
  if (ui.group.dataset.of !== JSON.stringify(data.groups)) {
    ui.group.dataset.of = JSON.stringify(data.groups);
    ui.group.replaceChildren(...data.groups.map(g => make("option", { value: g.id }, g.name)));
    ui.group.value = String((data.groups.find(g => g.partition) || data.groups[0]).id);
    ui.group.hidden = data.groups.length === 1;
  }
  seek(at);
  marks();
  controls();
  return true;
}

/**
 * renew loads another script. It keeps the old one if the server refuses the new one.
 * @param {Script} next
 * @param {number} at
 */
async function renew(next, at, remember = true) {
  const before = script;
  if (noting) note(false); // the address is still that of the old script
  script = next;
  try {
    const loaded = await load(at);
    complain();
    if (loaded && remember) history.pushState(null, "", scripts.link(script, now) || location.pathname);
    return loaded;
  } catch (error) {
    if (script === next) script = before;
    complain(error);
    return false;
  }
}

// tooLate says why nothing can be done at the current time, "" if it can.
function tooLate() {
  const { healed, length, verdict } = rec.data;
  if (verdict.violations && now >= length) return "The run ended when a guarantee was violated. Go back in time to act.";
  if (now > healed || now === healed && !scripts.open(script)) return `All faults ended at ${clock(healed)}. Go back before that to act.`;
  return "";
}

/**
 * act adds actions at the current time. What was done later is dropped.
 * @param {Omit<Action, "at">[]} actions
 */
function act(...actions) {
  if (!rec) return false;
  const late = tooLate();
  if (late) {
    complain(new Error(late));
    return false;
  }
  const past = script.actions.filter(a => a.at <= now), at = Math.max(Math.round(now), (past.at(-1)?.at ?? -1) + 1); // one after the other
  if (at >= longest) {
    complain(new Error("A run ends after 120 s. Go back in time, or start again."));
    return false;
  }
  clearVerdict();
  for (const { node } of actions) if (node) choose(node);
  return renew({ ...script, actions: [...past, ...actions.map((a, i) => ({ at: at + i, ...a }))] }, at + actions.length - 1);
}

/**
 * @param {string} what
 * @param {number} node
 */
function toggle(what, node) {
  return act({ do: scripts.active(script, what, node, now) ? opposite[what] : what, node });
}

function cutLeader() {
  const leader = rec?.leader(Number(ui.group.value), now);
  if (leader) return act({ do: "cut", node: leader.node });
  complain(new Error(guide.noLeader));
}

/**
 * requestAction returns a request with the key and the value of the form.
 * @param {string} what
 */
function requestAction(what) {
  /** @type {Omit<Action, "at">} */
  const action = { do: what, key: ui.key.value };
  if (what === "write") {
    const written = new Set(script.actions.filter(a => a.do === "write" && a.at <= now).map(a => a.value));
    action.value = ui.value.value;
    for (let i = 2; written.has(action.value); i++) action.value = `${ui.value.value} (${i})`;
    const next = /^v(\d+)$/.exec(action.value);
    if (next) ui.value.value = "v" + (Number(next[1]) + 1);
  }
  return action;
}

/** @param {string} what */
function request(what) { return act(requestAction(what)); }

/** @param {boolean} on */
function play(on) {
  playing = on && rec !== undefined;
  $("play").textContent = playing ? "Pause" : "Play";
  if (!playing && rec) note();
  draw();
}

// note puts the time into the address, but not often: browsers refuse that.
let noted = 0, noting = 0;
function note(soon = true) {
  clearTimeout(noting);
  noting = 0;
  const wait = soon ? noted + 500 - performance.now() : 0;
  if (wait > 0) {
    noting = setTimeout(note, wait);
    return;
  }
  noted = performance.now();
  history.replaceState(null, "", scripts.link(script, now) || location.pathname);
}

/** @param {number} at */
function seek(at) {
  now = Math.max(0, Math.min(at, rec.data.length));
  draw();
}

/**
 * stop pauses at a time.
 * @param {number} at
 */
function stop(at) {
  now = Math.max(0, Math.min(at, rec.data.length));
  play(false);
}

/**
 * @param {boolean} forward
 * @param {number[]} [moments]
 */
function step(forward, moments) {
  if (rec) stop(rec.near(now, forward, moments) ?? now);
}

const events = () => rec?.data.events.map(e => e.at);

// extend makes the recording longer before it ends.
async function extend() {
  if (extending || !scripts.open(script) || rec.data.length >= longest || rec.data.length - now > ahead / 3 || judged) return;
  extending = true;
  try {
    const mine = script;
    /** @type {Data} */
    const data = await scripts.ask("/run", { script, length: Math.min(longest, rec.data.length + ahead) });
    if (mine === script) {
      rec = new Recording(data);
      judged = data.verdict.outcome ? data.verdict : null;
      ui.when.max = String(data.length);
      marks();
    }
  } catch (error) {
    play(false);
    complain(error);
  }
  extending = false;
}

let frame = 0;
/** @param {number} at */
function tick(at) {
  const passed = Math.min(100, at - frame);
  frame = at;
  if (playing) {
    const before = now;
    now = Math.min(rec.data.length, now + passed * 1000 * Number(ui.speed.value));
    const broken = judged?.violations?.[0]?.at ?? -1;
    if (broken > before && broken <= now) now = broken;
    draw();
    extend();
    if (now === broken || now >= rec.data.length && !extending) play(false);
  }
  requestAnimationFrame(tick);
}

/**
 * calm is the sentence for when nothing has happened for a while.
 * @param {number} group
 */
function calm(group) {
  const leader = rec.leader(group, now);
  if (rec.data.groups.length > 1) return "Each partition has its own leader and its own log. Idle partitions send no heartbeats.";
  if (leader) return `Node ${leader.node} leads term ${leader.term}. Its heartbeats keep the other nodes from starting an election.`;
  return "There is no leader. Each node waits until its election timeout expires, and then requests votes.";
}

function draw() {
  if (!rec) return;
  const group = Number(ui.group.value), past = rec.events(now), event = past.at(-1);
  const recent = event && (now - event.at < 1.2e6 || event.kind === "violation");
  const text = recent ? event.text : calm(group);
  if ($("sentence").textContent !== text) {
    $("sentence").textContent = text;
    $("sentence").className = recent ? event.kind : "";
  }
  drawGuide();
  stage.draw(rec, now);
  drawPlacement($("placement"), rec, now);
  drawLogs($("logs"), rec, group, now);
  $("time").textContent = clock(now);
  ui.when.value = String(now);
  ui.when.setAttribute("aria-valuetext", clock(now));
  drawLists(past);
}

// guided returns what the guide says now, and what its button does.
function guided() {
  const run = { script: recorded, rec };
  if (recorded.cluster !== "group") {
    return { index: -1, text: "The guided steps use 3 nodes in one group.", button: "Start the steps", press: restartGuide };
  }
  const { index, until } = guide.progress(run, now), { text, button, actions } = guide.steps[index];
  if (until !== undefined) return { index, text, button: "Skip the wait", press: () => stop(until) };
  if (actions) {
    const press = async () => {
      if (await act(...actions(run, now).map(a => a.node ? a : { ...requestAction(a.do), ...a }))) play(!reduced);
    };
    return { index, text, button, press };
  }
  if (judged) return { index: index + 1, text: judged.meaning, button: "Start again", press: restartGuide };
  return { index, text, button, press: judge };
}

function restartGuide() {
  ui.cluster.value = "group";
  ui.seed.disabled = false;
  ui.begin.requestSubmit();
}

function drawGuide() {
  const { index, text, button } = guided();
  if (!changed($("guide"), [index, text, button])) return;
  $("guide").classList.toggle("idle", index < 0);
  $("guide-text").textContent = text;
  $("guide-button").textContent = button;
  $("steps").replaceChildren(...guide.steps.map((s, i) =>
    make("li", { class: i < index && "done", "aria-current": i === index && "step" }, make("b", {}, i < index ? "✓" : String(i + 1)), make("span", {}, s.title))));
}

/** @param {RunEvent[]} past */
function drawLists(past) {
  const way = playing ? [] : rec.messages(now).slice(0, 12), end = rec.data.messages_end ?? Infinity, missing = now >= end;
  if (changed($("onway"), [missing, ...way.map(m => [m.at, m.from, m.to])])) {
    $("onway").replaceChildren(...way.map(m =>
      make("li", {}, make("b", {}, `${name(rec, m.from)} → ${name(rec, m.to)}`), `: ${m.text}${m.lost ? ` (lost: ${m.lost})` : ""}`)));
    if (missing) $("onway").append(make("li", {}, `There were too many messages. Those after ${clock(end)} are not shown.`));
  }
  const requests = rec.data.requests.filter(q => q.at <= now).slice(-30).reverse();
  /** @param {ClientRequest} q */
  const state = q => q.end < 0 || q.end > now ? ["waiting", "waiting for the response"] : [q.outcome ?? "", q.answer ?? ""];
  if (changed($("requests"), requests.map(q => [q.at, ...state(q)]))) {
    $("requests").replaceChildren(...requests.map(q => make("li", {}, `${q.what}: `, make("span", { class: state(q)[0] }, state(q)[1]))));
  }
  if (changed($("events"), past.length, rec)) {
    $("events").replaceChildren(...past.slice(-60).reverse().map(e => {
      const jump = make("button", { type: "button", title: "Go there" }, clock(e.at));
      jump.addEventListener("click", () => stop(e.at));
      return make("li", { class: e.kind }, jump, make("span", {}, e.text));
    }));
  }
  controls();
}

// marks shows elections, faults and violations below the timeline.
function marks() {
  const bar = element("marks", SVGSVGElement), shown = rec.data.events.filter(e => ["leader", "fault", "violation"].includes(e.kind)).slice(0, 400);
  bar.setAttribute("viewBox", "0 0 1000 10");
  bar.setAttribute("preserveAspectRatio", "none");
  bar.replaceChildren(...shown.map(e => shape("rect", { class: e.kind, x: 8 + 982 * e.at / rec.data.length, y: 0, width: 3, height: 10 })));
}

// controls updates the buttons of the nodes.
function controls() {
  const { nodes, spares, groups } = rec.data, sharded = groups.length > 1;
  const faults = ["cut", "kill", "slow", ...(sharded ? ["drain"] : [])], table = $("nodes");
  const rows = Array.from({ length: nodes }, (_, i) => {
    const n = i + 1, spare = sharded && n > nodes - spares && !scripts.active(script, "join", n, now);
    return spare ? [{ what: "join", on: false }] : faults.map(what => ({ what, on: scripts.active(script, what, n, now) }));
  });
  if (!changed(table, rows)) return;
  const focus = document.activeElement?.getAttribute("data-key"), chosen = Number(ui.chosen.value);
  table.replaceChildren(...rows.map((row, i) => {
    const n = i + 1;
    return make("tr", {}, make("th", { scope: "row" }, "Node " + n), make("td", {}, ...row.map(({ what, on }) => {
      const label = labels[what][Number(on)];
      const b = make("button", { type: "button", "data-key": what + n, "aria-label": `${label} node ${n}`, class: on && "on" }, what === "join" ? "Join the cluster" : label);
      b.addEventListener("click", () => toggle(what, n));
      return b;
    })));
  }));
  if (ui.chosen.length !== nodes) ui.chosen.replaceChildren(...rows.map((_, i) => make("option", { value: i + 1 }, "Node " + (i + 1))));
  choose(chosen >= 1 && chosen <= nodes ? chosen : 1);
  const focused = focus && table.querySelector(`[data-key="${focus}"]`);
  if (focused instanceof HTMLElement) focused.focus();
}

/**
 * choose selects the node whose buttons a narrow screen shows.
 * @param {number} node
 */
function choose(node) {
  ui.chosen.value = String(node);
  for (const [i, row] of [...$("nodes").children].entries()) row.classList.toggle("chosen", i + 1 === node);
}

function clearVerdict() { $("verdict").replaceChildren(); }

async function judge() {
  if (!rec) return;
  play(false);
  try {
    if (!await load(Math.min(now, rec.data.healed), true)) return;
    complain();
  } catch (error) {
    complain(error);
    return;
  }
  const parts = describeVerdict(rec.data.verdict, stop);
  if (scripts.open(script)) parts.push(make("p", { class: "hint" }, "For the check, all faults were ended here, and clients wrote and read every key once more. Act or play to resume the original run."));
  $("verdict").replaceChildren(...parts);
}

/**
 * @param {string} text
 * @param {string} file
 */
function save(text, file) {
  const url = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  make("a", { href: url, download: file }).click();
  setTimeout(() => URL.revokeObjectURL(url), 10000);
}

/** @type {(what: () => unknown) => (event: Event) => Promise<void>} */
const attempt = what => async event => {
  event.preventDefault();
  try { await what(); } catch (error) { complain(error); }
};

ui.begin.addEventListener("submit", attempt(async () => {
  clearVerdict();
  const cluster = ui.cluster.value;
  const next = cluster === "plan" ? { ...script, actions: [] } : { cluster, seed: Number(ui.seed.value), actions: [] };
  if (await renew(next, scripts.open(next) ? 600000 : 0)) play(!reduced);
}));
ui.cluster.addEventListener("change", () => {
  ui.seed.disabled = ui.cluster.value === "plan";
  ui.begin.requestSubmit();
});
$("play").addEventListener("click", () => resume());
$("back").addEventListener("click", () => step(false));
$("step").addEventListener("click", () => step(true));
$("previous").addEventListener("click", () => step(false, events()));
$("next").addEventListener("click", () => step(true, events()));
ui.when.addEventListener("input", () => rec && stop(Number(ui.when.value)));
ui.group.addEventListener("change", draw);
$("guide-button").addEventListener("click", attempt(() => rec && script === recorded && guided().press()));
$("dismiss").addEventListener("click", () => complain());
ui.chosen.addEventListener("change", () => choose(Number(ui.chosen.value)));
stage.svg.addEventListener("click", e => choose(stage.nodeAt(e) ?? Number(ui.chosen.value)));
$("leader").addEventListener("click", cutLeader);
$("client").addEventListener("submit", attempt(() => request("write")));
$("read").addEventListener("click", () => request("read"));
$("delete").addEventListener("click", () => request("delete"));
$("trouble").addEventListener("submit", attempt(async () => {
  const seed = Number(ui.troubleSeed.value);
  if (await act({ do: "trouble", seed })) {
    ui.troubleSeed.value = String(seed + 1);
    play(true);
  }
}));
$("judge").addEventListener("click", judge);
$("copy").addEventListener("click", attempt(async () => {
  const link = scripts.link(script, now);
  if (!link) throw new Error("This plan is too large for a link. Save a file instead.");
  history.replaceState(null, "", link);
  try {
    await navigator.clipboard.writeText(location.href);
  } catch {
    throw new Error("The browser does not allow this page to copy. Copy the address of the page instead.");
  }
  $("shared").textContent = "Copied. The link opens on every machine where `holdfast play` runs.";
}));
$("save").addEventListener("click", () => save(JSON.stringify({ format: "holdfast-play", version: 1, at: Math.round(now), script }, null, 2), "holdfast-play.json"));
$("plan").addEventListener("click", attempt(async () => {
  /** @type {{plan: string}} */
  const { plan } = await scripts.ask("/plan", { script, length: Math.max(1, Math.round(now)) });
  save(plan, "plan.json");
}));
$("open").addEventListener("click", () => ui.file.click());
ui.file.addEventListener("change", attempt(async () => {
  const file = ui.file.files?.[0];
  ui.file.value = "";
  if (!file) return;
  /** @type {ReturnType<typeof scripts.file>} */
  let content;
  try { content = scripts.file(await file.text()); } catch (error) { throw new Error(`Cannot open ${file.name}: ${error instanceof Error ? error.message : error}`); }
  clearVerdict();
  play(false);
  await renew(content.script, Number(content.at) || 0);
  form();
}));

// resume plays on. After a verdict it returns to the run as it was.
async function resume() {
  if (!playing && rec && scripts.open(script) && rec.data.verdict.outcome && rec.data.length > rec.data.healed && now <= rec.data.healed) {
    clearVerdict();
    await renew(script, now, false);
  }
  play(!playing);
}

/** @type {Record<string, (e: KeyboardEvent) => unknown>} */
const keys = {
  " ": resume, ArrowRight: e => step(true, e.shiftKey ? events() : undefined), ArrowLeft: e => step(false, e.shiftKey ? events() : undefined),
  "+": () => faster(1), "=": () => faster(1), "-": () => faster(-1), l: cutLeader, w: () => request("write"), r: () => request("read"), v: judge,
};

/** @param {number} by */
function faster(by) {
  const speed = ui.speed;
  speed.selectedIndex = Math.max(0, Math.min(speed.options.length - 1, speed.selectedIndex + by));
}

document.addEventListener("keydown", e => {
  const at = e.target;
  if (!(at instanceof Element)) return;
  if (e.ctrlKey || e.altKey || e.metaKey || at.matches("input, select, textarea") || e.key === " " && at.matches("button, summary") || !rec) return;
  const node = Number(e.key), does = keys[e.key.length === 1 ? e.key.toLowerCase() : e.key];
  if (does) does(e);
  else if (node >= 1 && node <= rec.data.nodes) toggle("cut", node);
  else return;
  e.preventDefault();
});

// form shows the cluster of the script in the form.
function form() {
  ui.cluster.options[4].hidden = script.cluster !== "plan";
  ui.cluster.value = script.cluster;
  ui.seed.value = String(script.seed);
  ui.seed.disabled = script.cluster === "plan"; // the plan has its own
}

// fromLink loads what the address says.
async function fromLink() {
  const linked = scripts.read(location.hash), next = linked?.script || { cluster: "group", seed: 1, actions: [] };
  await renew(next, linked?.at ?? 600000, false);
  form();
  return linked;
}

addEventListener("popstate", () => {
  clearTimeout(noting);
  noting = 0;
  playing = false;
  $("play").textContent = "Play";
  clearVerdict();
  fromLink();
});
addEventListener("resize", draw);

let hunting = false, nextSeed = 1;

/**
 * search tries seeds until a run violates a guarantee.
 * @param {Bug} bug
 */
async function search(bug) {
  hunting = !hunting;
  $("search").textContent = hunting ? "Stop" : "Try more seeds";
  while (hunting) {
    /** @type {{next: number, found: boolean, seed: number}} */
    const result = await scripts.ask("/hunt", { from: nextSeed, partitions: bug.partitions });
    if (!hunting) return;
    nextSeed = result.next;
    $("hunted").textContent = `${result.next - 1} seeds tried`;
    if (!result.found) continue;
    hunting = false;
    $("search").textContent = "Try more seeds";
    $("hunted").textContent = `Seed ${result.seed} violates a guarantee.`;
    await renew({ cluster: bug.partitions ? "drawn-partitions" : "drawn", seed: result.seed, actions: [] }, 0);
    shown();
  }
}

// shown goes to the time of the violation.
function shown() {
  form();
  clearVerdict();
  ui.simplify.hidden = !judged?.violations?.length;
  stop(judged?.violations?.length ? judged.violations[0].at || rec.data.length : now);
}

async function start() {
  /** @type {Bug | null} */
  const bug = await scripts.ask("/bug");
  if (bug) {
    $("hunt").hidden = false;
    $("guide").hidden = true; // the search takes its place
    $("bug-id").textContent = bug.id;
    $("bug-title").textContent = bug.title;
    $("bug-source").textContent = bug.source;
    $("search").addEventListener("click", attempt(() => search(bug)));
    ui.simplify.addEventListener("click", attempt(async () => {
      ui.simplify.disabled = true;
      $("hunted").textContent = "Removing everything that the violation does not need. This takes up to 20 s…";
      try {
        /** @type {{plan: string}} */
        const simpler = await scripts.ask("/simplify", { script, length: Math.round(rec.data.length) });
        await renew({ cluster: "plan", seed: 0, actions: [], plan: simpler.plan }, 0);
        $("hunted").textContent = "This is the simplest run that was found.";
        shown();
      } finally { ui.simplify.disabled = false; }
    }));
  }
  const linked = await fromLink();
  play(!linked && !reduced);
}

requestAnimationFrame(tick);
start().catch(complain);
