// The page: time, controls, and what the server answers.

import { Recording, Stage, drawLogs, drawPlacement, make, name } from "./stage.js";
import * as scripts from "./script.js";

const $ = id => document.getElementById(id);
const longest = 120e6, ahead = 12e6; // microseconds
const opposite = { cut: "reconnect", kill: "restart", slow: "normal", drain: "undrain" };
const labels = { cut: ["Cut off", "Reconnect"], kill: ["Kill", "Restart"], slow: ["Slow disk", "Fast disk"], drain: ["Drain", "Undrain"] };

const stage = new Stage($("stage"));
let script = { cluster: "group", seed: 1, actions: [] };
let now = 0, rec = null, playing = false, asked = 0, extending = false, judged = null;

const clock = at => (at / 1e6).toFixed(3) + " s";
const reduced = matchMedia("(prefers-reduced-motion: reduce)").matches;

function complain(error) {
  $("error").textContent = error ? error.message : "";
  $("error").hidden = !error;
}

// load executes the script and shows it at a time.
async function load(at, judge = false) {
  const mine = ++asked, final = script.actions.at(-1)?.at || 0;
  const length = judge ? Math.max(1, Math.round(at)) : Math.min(longest, Math.ceil((Math.max(at, final) + ahead) / 1e6) * 1e6);
  const data = await scripts.ask("/run", { script, length, judge });
  if (mine !== asked) return false; // a later request replaces this one
  rec = new Recording(data);
  judged = data.verdict.outcome ? data.verdict : null;
  $("when").max = data.length;
  if ($("group").dataset.of !== JSON.stringify(data.groups)) {
    $("group").dataset.of = JSON.stringify(data.groups);
    $("group").replaceChildren(...data.groups.map(g => make("option", { value: g.id }, g.name)));
    $("group").value = (data.groups.find(g => g.partition) || data.groups[0]).id;
    $("group").hidden = data.groups.length === 1;
  }
  seek(at);
  marks();
  controls();
  return true;
}

// renew loads another script. It keeps the old one if the server refuses the new one.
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

// act adds an action at the current time. What was done later is dropped.
function act(action) {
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
  return renew({ ...script, actions: [...past, { at, ...action }] }, at);
}

function toggle(what, node) {
  return act({ do: scripts.active(script, what, node, now) ? opposite[what] : what, node });
}

function cutLeader() {
  const leader = rec?.leader(Number($("group").value), now);
  if (leader) return act({ do: "cut", node: leader.node });
  complain(new Error("There is currently no leader. Let some time pass."));
}

function request(what) {
  const action = { do: what, key: $("key").value };
  if (what === "write") {
    const written = new Set(script.actions.filter(a => a.do === "write" && a.at <= now).map(a => a.value));
    action.value = $("value").value;
    for (let i = 2; written.has(action.value); i++) action.value = `${$("value").value} (${i})`;
    const next = /^v(\d+)$/.exec(action.value);
    if (next) $("value").value = "v" + (Number(next[1]) + 1);
  }
  return act(action);
}

function play(on) {
  playing = on && rec !== null;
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

function seek(at) {
  now = Math.max(0, Math.min(at, rec.data.length));
  draw();
}

// stop pauses at a time.
function stop(at) {
  now = Math.max(0, Math.min(at, rec.data.length));
  play(false);
}

function step(forward, moments) {
  if (rec) stop(rec.near(now, forward, moments) ?? now);
}

const events = () => rec?.data.events.map(e => e.at);

// extend makes the recording longer before it ends.
async function extend() {
  if (extending || !scripts.open(script) || rec.data.length >= longest || rec.data.length - now > ahead / 3 || judged) return;
  extending = true;
  try {
    const mine = script, data = await scripts.ask("/run", { script, length: Math.min(longest, rec.data.length + ahead) });
    if (mine === script) {
      rec = new Recording(data);
      judged = data.verdict.outcome ? data.verdict : null;
      $("when").max = data.length;
      marks();
    }
  } catch (error) {
    play(false);
    complain(error);
  }
  extending = false;
}

let frame = 0;
function tick(at) {
  const passed = Math.min(100, at - frame);
  frame = at;
  if (playing) {
    const before = now;
    now = Math.min(rec.data.length, now + passed * 1000 * Number($("speed").value));
    const broken = judged?.violations?.[0]?.at;
    if (broken > before && broken <= now) now = broken;
    draw();
    extend();
    if (now === broken || now >= rec.data.length && !extending) play(false);
  }
  requestAnimationFrame(tick);
}

// calm is the sentence for when nothing has happened for a while.
function calm(group) {
  const leader = rec.leader(group, now);
  if (rec.data.groups.length > 1) return "Each partition has its own leader and its own log. Idle partitions send no heartbeats.";
  if (leader) return `Node ${leader.node} leads term ${leader.term}. Its heartbeats keep the other nodes from starting an election.`;
  return "There is no leader. Each node waits until its election timeout expires, and then requests votes.";
}

function draw() {
  if (!rec) return;
  const group = Number($("group").value), past = rec.events(now), event = past.at(-1);
  const recent = event && (now - event.at < 1.2e6 || event.kind === "violation");
  const text = recent ? event.text : calm(group);
  if ($("sentence").textContent !== text) {
    $("sentence").textContent = text;
    $("sentence").className = recent ? event.kind : "";
  }
  stage.draw(rec, now);
  drawPlacement($("placement"), rec, now);
  drawLogs($("logs"), rec, group, now);
  $("time").textContent = clock(now);
  $("when").value = now;
  $("when").setAttribute("aria-valuetext", clock(now));
  drawLists(past);
}

function drawLists(past) {
  const way = playing ? [] : rec.messages(now).slice(0, 12), missing = rec.data.messages_end && now >= rec.data.messages_end;
  const key = JSON.stringify([missing, ...way.map(m => [m.at, m.from, m.to])]);
  if ($("onway").drawn !== key) {
    $("onway").drawn = key;
    $("onway").replaceChildren(...way.map(m =>
      make("li", {}, make("b", {}, `${name(rec, m.from)} → ${name(rec, m.to)}`), `: ${m.text}${m.lost ? ` (lost: ${m.lost})` : ""}`)));
    if (missing) $("onway").append(make("li", {}, `There were too many messages. Those after ${clock(rec.data.messages_end)} are not shown.`));
  }
  const requests = rec.data.requests.filter(q => q.at <= now).slice(-30).reverse();
  const state = q => q.end < 0 || q.end > now ? ["waiting", "waiting for the response"] : [q.outcome, q.answer];
  const answers = JSON.stringify(requests.map(q => [q.at, ...state(q)]));
  if ($("requests").drawn !== answers) {
    $("requests").drawn = answers;
    $("requests").replaceChildren(...requests.map(q => make("li", {}, `${q.what}: `, make("span", { class: state(q)[0] }, state(q)[1]))));
  }
  const length = past.length + "/" + past.at(-1)?.at;
  if ($("events").drawn !== length || $("events").rec !== rec) {
    $("events").drawn = length;
    $("events").rec = rec;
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
  const bar = $("marks"), shown = rec.data.events.filter(e => ["leader", "fault", "violation"].includes(e.kind)).slice(0, 400);
  bar.setAttribute("viewBox", "0 0 1000 10");
  bar.setAttribute("preserveAspectRatio", "none");
  bar.replaceChildren(...shown.map(e => {
    const r = document.createElementNS("http://www.w3.org/2000/svg", "rect");
    for (const [k, v] of Object.entries({ class: e.kind, x: 8 + 982 * e.at / rec.data.length, y: 0, width: 3, height: 10 })) r.setAttribute(k, v);
    return r;
  }));
}

// controls updates the buttons of the nodes.
function controls() {
  const { nodes, spares, groups } = rec.data, sharded = groups.length > 1;
  const what = ["cut", "kill", "slow", ...(sharded ? ["drain"] : [])];
  const joined = n => script.actions.some(a => a.do === "join" && a.node === n && a.at <= now);
  const on = [];
  for (let n = 1; n <= nodes; n++) on.push(sharded && n > nodes - spares && !joined(n) ? "join" : what.map(w => scripts.active(script, w, n, now)));
  const key = JSON.stringify(on), table = $("nodes");
  if (table.drawn === key) return;
  table.drawn = key;
  const focus = document.activeElement?.dataset?.key;
  table.replaceChildren(...on.map((state, i) => {
    const n = i + 1, cell = make("td");
    for (const [j, w] of (state === "join" ? ["join"] : what).entries()) {
      const pressed = state[j] === true;
      const b = make("button", { type: "button", "data-key": w + n, "aria-label": `${w === "join" ? "Join" : labels[w][+pressed]} node ${n}`, class: pressed && "on" },
        w === "join" ? "Join the cluster" : labels[w][+pressed]);
      b.addEventListener("click", () => w === "join" ? act({ do: "join", node: n }) : toggle(w, n));
      cell.append(b);
    }
    return make("tr", {}, make("th", { scope: "row" }, "Node " + n), cell);
  }));
  if (focus) table.querySelector(`[data-key="${focus}"]`)?.focus();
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
  const v = rec.data.verdict, title = { pass: "Yes", violation: "No: a guarantee was violated", liveness: "No: it did not recover", unknown: "Not proven", vacuous: "Not proven" };
  const parts = [make("p", { class: "outcome " + v.outcome }, title[v.outcome] || v.outcome), make("p", {}, v.meaning)];
  if (v.reasons?.length) parts.push(make("ul", {}, ...v.reasons.map(r => make("li", {}, r))));
  for (const bad of v.violations || []) {
    const show = make("button", { type: "button" }, "Go to the violation");
    show.addEventListener("click", () => stop(bad.at));
    parts.push(make("p", {}, make("b", {}, "Guarantee: "), bad.promise), make("p", {}, make("b", {}, "Observed: "), bad.message));
    if (bad.others) parts.push(make("p", {}, "Contradicted by:"), make("ul", {}, ...bad.others.map(o => make("li", {}, o))));
    parts.push(make("p", {}, show));
  }
  if (scripts.open(script)) parts.push(make("p", { class: "hint" }, "For the check, all faults were ended here, and clients wrote and read every key once more. Act or play to resume the original run."));
  $("verdict").replaceChildren(...parts);
}

function save(text, file) {
  const url = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  make("a", { href: url, download: file }).click();
  setTimeout(() => URL.revokeObjectURL(url), 10000);
}

const attempt = what => async event => {
  event?.preventDefault();
  try { await what(event); } catch (error) { complain(error); }
};

$("begin").addEventListener("submit", attempt(async () => {
  clearVerdict();
  const cluster = $("cluster").value;
  const next = cluster === "plan" ? { ...script, actions: [] } : { cluster, seed: Number($("seed").value), actions: [] };
  if (await renew(next, scripts.open(next) ? 600000 : 0)) play(!reduced);
}));
$("cluster").addEventListener("change", () => {
  $("seed").disabled = $("cluster").value === "plan";
  $("begin").requestSubmit();
});
$("play").addEventListener("click", () => resume());
$("back").addEventListener("click", () => step(false));
$("step").addEventListener("click", () => step(true));
$("previous").addEventListener("click", () => step(false, events()));
$("next").addEventListener("click", () => step(true, events()));
$("when").addEventListener("input", () => rec && stop(Number($("when").value)));
$("group").addEventListener("change", draw);
$("leader").addEventListener("click", cutLeader);
$("client").addEventListener("submit", attempt(() => request("write")));
$("read").addEventListener("click", () => request("read"));
$("delete").addEventListener("click", () => request("delete"));
$("trouble").addEventListener("submit", attempt(async () => {
  const seed = Number($("trouble-seed").value);
  if (await act({ do: "trouble", seed })) {
    $("trouble-seed").value = seed + 1;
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
$("plan").addEventListener("click", attempt(async () => save((await scripts.ask("/plan", { script, length: Math.max(1, Math.round(now)) })).plan, "plan.json")));
$("open").addEventListener("click", () => $("file").click());
$("file").addEventListener("change", attempt(async () => {
  const [file] = $("file").files;
  $("file").value = "";
  if (!file) return;
  let content;
  try { content = scripts.file(await file.text()); } catch (error) { throw new Error(`Cannot open ${file.name}: ${error.message}`); }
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

const keys = {
  " ": resume, ArrowRight: e => step(true, e.shiftKey ? events() : undefined), ArrowLeft: e => step(false, e.shiftKey ? events() : undefined),
  "+": () => faster(1), "=": () => faster(1), "-": () => faster(-1), l: cutLeader, w: () => request("write"), r: () => request("read"), v: judge,
};

function faster(by) {
  const speed = $("speed");
  speed.selectedIndex = Math.max(0, Math.min(speed.options.length - 1, speed.selectedIndex + by));
}

document.addEventListener("keydown", e => {
  const at = e.target;
  if (e.ctrlKey || e.altKey || e.metaKey || at.matches("input, select, textarea") || e.key === " " && at.matches("button, summary") || !rec) return;
  const node = Number(e.key), does = keys[e.key.length === 1 ? e.key.toLowerCase() : e.key];
  if (does) does(e);
  else if (node >= 1 && node <= rec.data.nodes) toggle("cut", node);
  else return;
  e.preventDefault();
});

// form shows the cluster of the script in the form.
function form() {
  $("cluster").options[4].hidden = script.cluster !== "plan";
  $("cluster").value = script.cluster;
  $("seed").value = script.seed;
  $("seed").disabled = script.cluster === "plan"; // the plan has its own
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

// hunt tries seeds until a run violates a guarantee.
let hunting = false;
async function search(bug) {
  hunting = !hunting;
  $("search").textContent = hunting ? "Stop" : "Try more seeds";
  while (hunting) {
    const result = await scripts.ask("/hunt", { from: bug.next, partitions: bug.partitions });
    if (!hunting) return;
    bug.next = result.next;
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
  $("simplify").hidden = !judged?.violations?.length;
  stop(judged?.violations?.length ? judged.violations[0].at || rec.data.length : now);
}

async function start() {
  const bug = await scripts.ask("/bug");
  if (bug) {
    $("hunt").hidden = false;
    $("bug-id").textContent = bug.id;
    $("bug-title").textContent = bug.title;
    $("bug-source").textContent = bug.source;
    bug.next = 1;
    $("search").addEventListener("click", attempt(() => search(bug)));
    $("simplify").addEventListener("click", attempt(async () => {
      $("simplify").disabled = true;
      $("hunted").textContent = "Removing everything that the violation does not need. This takes up to 20 s…";
      try {
        const simpler = await scripts.ask("/simplify", { script, length: Math.round(rec.data.length) });
        await renew({ cluster: "plan", seed: 0, actions: [], plan: simpler.plan }, 0);
        $("hunted").textContent = "This is the simplest run that was found.";
        shown();
      } finally { $("simplify").disabled = false; }
    }));
  }
  const linked = await fromLink();
  play(!linked && !reduced);
}

requestAnimationFrame(tick);
start().catch(complain);
