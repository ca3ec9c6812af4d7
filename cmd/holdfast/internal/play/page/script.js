// @ts-check
// The script: what was done, as a link, a file, and a request to the server.

/**
 * The types mirror testsuite/sim/play/script.go.
 * @typedef {{at: number, do: string, node?: number, key?: string, value?: string, seed?: number}} Action
 * @typedef {{cluster: string, seed: number, actions: Action[], plan?: string}} Script
 */

export const clusters = ["group", "partitions", "drawn", "drawn-partitions", "plan"];
/** @type {Record<string, string>} */
const ends = { reconnect: "cut", restart: "kill", normal: "slow", undrain: "drain" };
const maxLink = 30000;

/** @param {Script} script */
export function open(script) { return script.cluster === "group" || script.cluster === "partitions"; }

/** @param {number} at */
const seconds = at => String(at / 1e6);
/** @param {string | null} text */
const micros = text => Math.round(Number(text) * 1e6);

/**
 * link returns the fragment for a script at a time, "" if it is too long.
 * @param {Script} script
 * @param {number} at
 */
export function link(script, at) {
  const q = new URLSearchParams({ cluster: script.cluster, seed: String(script.seed), t: seconds(at) });
  for (const a of script.actions) {
    const parts = [seconds(a.at), a.do];
    if (a.node) parts.push(String(a.node));
    else if (a.do === "trouble") parts.push(String(a.seed));
    else if (a.key !== undefined) parts.push(encodeURIComponent(a.key), encodeURIComponent(a.value || ""));
    q.append("do", parts.join(":"));
  }
  if (script.plan) q.set("plan", script.plan.replace(/\n\s*/g, ""));
  const text = "#" + q;
  return text.length > maxLink ? "" : text;
}

/**
 * read returns the script and the time of a fragment, or nothing if it has none.
 * @param {string} fragment
 */
export function read(fragment) {
  const q = new URLSearchParams(fragment.replace(/^#/, ""));
  const cluster = q.get("cluster") ?? "", plan = q.get("plan");
  if (!clusters.includes(cluster)) return null;
  /** @type {Script} */
  const script = { cluster, seed: Number(q.get("seed")) || 0, actions: [] };
  if (plan) script.plan = plan;
  for (const text of q.getAll("do")) {
    const [at, what, first = "", second = ""] = text.split(":");
    /** @type {Action} */
    const a = { at: micros(at) || 0, do: what };
    if (what === "trouble") a.seed = Number(first) || 0;
    else if (["write", "read", "delete"].includes(what)) {
      a.key = decode(first);
      if (second) a.value = decode(second);
    } else a.node = Number(first) || 0;
    script.actions.push(a);
  }
  return { script, at: q.has("t") ? micros(q.get("t")) || 0 : null };
}

/** @param {string} text */
function decode(text) {
  try { return decodeURIComponent(text); } catch { return text; }
}

/**
 * file returns what a saved file or a plan contains.
 * @param {string} text
 * @returns {{script: Script, at: number}}
 */
export function file(text) {
  const content = JSON.parse(text);
  if (content.format === "holdfast-play") return { script: content.script, at: content.at };
  if (content.heal_at !== undefined) return { script: { cluster: "plan", seed: 0, actions: [], plan: text }, at: 0 };
  throw new Error("it is neither a saved file of this page nor a plan");
}

/**
 * active reports whether a node is cut off, killed, slow or drained at a time.
 * @param {Script} script
 * @param {string} what
 * @param {number} node
 * @param {number} at
 */
export function active(script, what, node, at) {
  let on = false;
  for (const a of script.actions) {
    if (a.at > at) break;
    if (a.node === node && (a.do === what || ends[a.do] === what)) on = a.do === what;
  }
  return on;
}

/**
 * ask sends a request to the server.
 * @template T
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<T>}
 */
export async function ask(path, body) {
  /** @type {Response} */
  let answer;
  try {
    answer = await fetch(path, body && { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
  } catch {
    throw new Error("The program does not respond. Start `holdfast play` again, and open its new address.");
  }
  const result = await answer.json();
  if (!answer.ok) throw new Error(result.error);
  return result;
}
