// This module describes the consistency models, and lists the checker's finding for each of them.

import { element } from "./dom.js";

/**
 * @typedef {object} Finding
 * @property {string} verdict "held", "violated" or "undecided"
 * @property {string} sentence the checker's reason
 * @property {number[]} witness the operations that prove the verdict
 * @property {string} rule the part of the sentence that follows its list of the witness, if it has such a list
 * @property {string[]} orders the orders of operations that explain the reads, each after its title
 * @property {string[]} [weaker] the violated models that this model implies, weakest first
 */

/** @type {Record<string, {title: string, anchor: string, rule: string}>} The keys are the checker's names. */
export const MODELS = {
  "strict": {
    title: "Strict", anchor: "strict-consistency-and-linearizability",
    rule: "Every read returns the most recent write, as if operations took no time and all clocks agreed.",
  },
  "linearizable": {
    title: "Linearizable", anchor: "strict-consistency-and-linearizability",
    rule: "Every operation appears to take effect at one instant between its start and its end.",
  },
  "sequential": {
    title: "Sequential", anchor: "sequential-consistency",
    rule: "One order of all operations explains every read. It keeps each process's own order, but may ignore real time.",
  },
  "real-time causal": {
    title: "Real-time causal", anchor: "real-time-causal-consistency",
    rule: "The history is causal, and no read ends before the write of its value begins.",
  },
  "causal": {
    title: "Causal", anchor: "causal-consistency",
    rule: "A process that sees a write also sees everything that the writer had read or written before. Processes may see unrelated writes in different orders.",
  },
  "causal convergence": {
    title: "Causal convergence", anchor: "causal-convergence",
    rule: "All writes have one order that respects causality. A read returns the newest write among its causes.",
  },
  "monotonic reads": {
    title: "Monotonic reads", anchor: "monotonic-reads",
    rule: "After a process has read a value, it never reads an older one.",
  },
  "monotonic writes": {
    title: "Monotonic writes", anchor: "monotonic-writes",
    rule: "The system applies a process's writes in the order in which the process made them.",
  },
  "read your writes": {
    title: "Read your writes", anchor: "read-your-writes",
    rule: "After a process has written a value, it reads that value or a newer one.",
  },
  "writes follow reads": {
    title: "Writes follow reads", anchor: "writes-follow-reads",
    rule: "The system applies a process's write after every write that the process has read before.",
  },
  "eventually convergent": {
    title: "Eventual", anchor: "eventual-consistency",
    rule: "After the writes stop, all readers end with the same written value. Here, a process's last read shows its final value.",
  },
};

/** @type {Record<string, [string, string]>} The style and the text of each verdict's badge. */
const BADGES = { held: ["good", "✓ satisfied"], violated: ["bad", "✗ violated"], undecided: ["", "? undecided"] };

/**
 * Turns a phrase of the checker into a sentence.
 * @param {string} phrase
 * @returns {string}
 */
export function sentence(phrase) {
  // A phrase may begin with the name of a process, whose spelling must stay as it is.
  const capitalized = phrase.replace(/^(because|the|every|all|one|no|nothing|each|after|only|line|textbook|for|too|order|process|a(?= read))\b(?=[ :])/, (word) => word[0].toUpperCase() + word.slice(1));
  return `${capitalized.replace(/^("[^"]*"): /, "For $1, ")}.`;
}

/**
 * Lists findings, from the strongest model to the weakest.
 * @param {Record<string, Finding>} findings
 * @param {object} [options]
 * @param {(witness: number[]) => void} [options.onWitness] highlights operations in the history's diagram
 * @param {boolean} [options.defines] whether each row says what its model requires
 * @param {(model: string) => [string, string]} [options.badge] returns a badge's style and text, in place of the verdict's
 * @returns {HTMLElement}
 */
export function modelResults(findings, { onWitness, badge, defines } = {}) {
  const list = element("ul", { class: "model-results" });
  /** @type {Map<string, string>} The first model with each reason, witness or set of orders. */
  const firsts = new Map();
  /** @type {(title: string, ...parts: unknown[]) => string | undefined} */
  const earlierWith = (title, ...parts) => {
    const earlier = firsts.get(JSON.stringify(parts));
    if (!earlier) firsts.set(JSON.stringify(parts), title);
    return earlier;
  };
  for (const [model, { title, anchor, rule }] of Object.entries(MODELS)) {
    if (!(model in findings)) continue;
    const { verdict, sentence: reason, rule: broken, orders, weaker = [] } = findings[model];
    // A violation is explained once, under the weakest model in the list.
    const cause = weaker.find((other) => other in findings);
    const witness = cause ? [] : findings[model].witness;
    const [style, label] = badge?.(model) ?? BADGES[verdict];
    const earlier = witness.length ? earlierWith(title, reason) : undefined;
    const sameWitness = witness.length ? earlierWith(title, verdict, witness) : undefined;
    const sameOrders = orders.length ? earlierWith(title, orders) : undefined;
    const heading = element(
      "p", { class: "model-heading" },
      element("a", { href: `docs/concepts/consistency-models.html#${anchor}`, title: rule }, title), " ", element("span", { class: `badge ${style}` }, label),
    );
    let text = sentence(reason.replace(/ \(\d+ operations?\)(?=;|$)/, ""));
    if (cause) text = `The weaker model “${MODELS[cause].title}” is violated, so this one is violated too.`;
    else if (earlier) text = `The reason is the same as for “${earlier}”.`;
    else if (sameWitness && broken) text = `The operations are the same as for “${sameWitness}”: ${broken}.`;
    else if (sameOrders) text += ` See the order for “${sameOrders}”.`;
    const row = element("li", { "data-model": model, "data-verdict": verdict }, heading, element("p", {}, text));
    if (defines) heading.after(element("p", { class: "model-rule" }, rule));
    for (const order of sameOrders ? [] : orders) {
      const [name, ...operations] = sentence(order).split(": ");
      row.append(element("p", { class: "explaining-order" }, `${name}: `, element("span", { translate: "no" }, operations.join(": "))));
    }
    if (onWitness && witness.length && !earlier) {
      const button = element("button", { type: "button", class: "quiet", "aria-label": `Highlight these operations: ${title}` }, "Highlight these operations");
      button.onclick = () => onWitness(witness);
      row.append(button);
    }
    list.append(row);
  }
  return list;
}
