// @ts-check
// The result of checking a run.

import { make } from "./dom.js";

/** @import { Verdict } from "./recording.js" */

/**
 * describeVerdict returns the paragraphs and lists that explain a verdict.
 * @param {Verdict} v
 * @param {(at: number) => void} goTo shows the run at a time
 */
export function describeVerdict(v, goTo) {
  /** @type {Record<string, string>} */
  const title = { pass: "Yes", violation: "No: a guarantee was violated", liveness: "No: it did not recover", unknown: "Not proven", vacuous: "Not proven" };
  const parts = [make("p", { class: "outcome " + v.outcome }, title[v.outcome] || v.outcome), make("p", {}, v.meaning)];
  if (v.reasons?.length) parts.push(make("ul", {}, ...v.reasons.map(r => make("li", {}, r))));
  for (const bad of v.violations || []) {
    const show = make("button", { type: "button" }, "Go to the violation");
    show.addEventListener("click", () => goTo(bad.at));
    parts.push(make("p", {}, make("b", {}, "Guarantee: "), bad.promise), make("p", {}, make("b", {}, "Observed: "), bad.message));
    if (bad.others) parts.push(make("p", {}, "Contradicted by:"), make("ul", {}, ...bad.others.map(o => make("li", {}, o))));
    parts.push(make("p", {}, show));
  }
  return parts;
}
