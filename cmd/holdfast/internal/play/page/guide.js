// @ts-check
// The guided steps. The current step follows from the script and the time, so it is also right after
// going back in time, after opening a link, and when the other buttons were used.

import { active } from "./script.js";

/** @import { Recording } from "./recording.js" */
/** @import { Action, Script } from "./script.js" */

/** @typedef {{script: Script, rec: Recording}} Run */

/**
 * @typedef {object} Step
 * @property {string} title
 * @property {string} text
 * @property {string} button
 * @property {(run: Run, at: number) => Omit<Action, "at">[]} [actions] what the button does; the last step has none
 * @property {(run: Run, action: Action) => boolean} [begins] reports whether an action takes the step
 * @property {(run: Run, began: number) => number | undefined} [ends] returns when the step has had its effect
 */

export const noLeader = "There is currently no leader. Let some time pass.";

// longestStep ends a step whose effect other faults prevent. Times are microseconds.
const longestStep = 8e6;
const nodes = [1, 2, 3];

/** @type {(run: Run, fault: string, at: number) => number[]} */
const having = (run, fault, at) => nodes.filter(n => active(run.script, fault, n, at));

/** @type {(run: Run, at: number) => number | undefined} */
const leader = (run, at) => run.rec.leader(run.rec.data.groups[0].id, at)?.node;

/**
 * answered returns when the last request that was sent by a time gets its response.
 * @type {(run: Run, at: number) => number | undefined}
 */
function answered(run, at) {
  const request = run.rec.data.requests.findLast(q => q.at <= at);
  return request && request.end >= 0 ? Math.max(at, request.end) : undefined;
}

/** @type {Step[]} */
export const steps = [
  {
    title: "Write a value",
    text: "The client gets its response only when the value is committed: when it is on the disks of a majority.",
    button: "Write a value",
    actions: () => [{ do: "write" }],
    begins: (_, a) => a.do === "write",
    ends: answered,
  },
  {
    title: "Cut off the leader",
    text: "Cut off the leader, and write again. The others miss its heartbeats, and elect another leader.",
    button: "Cut off and write",
    actions(run, at) {
      if (having(run, "cut", at).length) return [{ do: "write" }];
      const node = leader(run, at);
      if (!node) throw new Error(noLeader);
      return [{ do: "cut", node }, { do: "write" }];
    },
    begins: (run, a) => a.do === "write" && having(run, "cut", a.at).length > 0,
    ends: answered,
  },
  {
    title: "Reconnect it",
    text: "The old leader learns of the newer term, follows the new leader, and catches up with its log.",
    button: "Reconnect",
    actions: (run, at) => having(run, "cut", at).map(node => ({ do: "reconnect", node })),
    begins: (run, a) => a.do === "reconnect" && having(run, "cut", a.at).length === 0,
    ends({ rec }, began) {
      const group = rec.data.groups[0].id;
      return rec.moments.find(at => {
        const first = at >= began && rec.leader(group, at);
        return first && nodes.every(n => (rec.replica(n, group, at)?.commit ?? 0) >= first.last);
      });
    },
  },
  {
    title: "Kill a majority",
    text: "Kill two nodes, and write. One node alone cannot commit the value, so the client gets no response.",
    button: "Kill two and write",
    actions(run, at) {
      const dead = having(run, "kill", at), followers = nodes.filter(n => !dead.includes(n) && n !== leader(run, at));
      // The first key keeps its value, so that the check can show that the kills have not lost it.
      return [...followers.slice(0, Math.max(0, 2 - dead.length)).map(node => ({ do: "kill", node })), { do: "write", key: "k2" }];
    },
    begins: (run, a) => a.do === "write" && having(run, "kill", a.at).length >= 2,
    ends: (_, began) => began + 1.5e6,
  },
  {
    title: "Restart them",
    text: "The nodes read their logs from disk. With a majority, the cluster can commit writes again.",
    button: "Restart the nodes",
    actions: (run, at) => having(run, "kill", at).map(node => ({ do: "restart", node })),
    begins: (run, a) => a.do === "restart" && having(run, "kill", a.at).length < 2,
    ends: answered,
  },
  {
    title: "Check the run",
    text: "The checker verifies that no response was wrong, that nothing was lost, and that the cluster recovers.",
    button: "Check the run",
  },
];

/**
 * progress returns the index of the current step. If that step was taken and has not had its effect
 * yet, until is the time at which it will.
 * @param {Run} run
 * @param {number} now
 * @returns {{index: number, until?: number}}
 */
export function progress(run, now) {
  let index = 0, began = 0;
  for (const a of run.script.actions) {
    if (a.at <= now && steps[index].begins?.(run, a)) {
      index++;
      began = a.at;
    }
  }
  if (index === 0) return { index };
  const until = Math.min(steps[index - 1].ends?.(run, began) ?? Infinity, began + longestStep, run.rec.data.length);
  return now < until ? { index: index - 1, until } : { index };
}
