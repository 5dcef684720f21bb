// The answers to the lesson's question: a student's own choice with its feedback and score, and a class's votes as bars.

import { click, found, h, page, post, put, say, undone } from "./dom.js";

const TAKEN = "lesson answers"; // by step, as long as this tab lives
const LETTERS = "ABCD";

const rightOf = ({ answers }) => answers.findIndex(([, unless]) => !unless);

/** An address in parts that each stay on one line if they fit. A part that is too long breaks after a dot or a hyphen. */
const addressParts = (address) => address.split(/(?<=\/\/)|(?<![:/])(?=\/)/)
  .map((part) => h("span", {}, ...part.split(/(?<=\.)/).flatMap((word) => [word, h("wbr")])));

export class Answers {
  constructor() {
    this.ballot = null;
    this.taken = JSON.parse(sessionStorage.getItem(TAKEN) ?? "{}");
    click("votes-show", () => this.isOrdering || this.order("show"));
    click("votes-again", () => this.isOrdering || this.order("again"));
    click("votes-enlarge", () => found("join").showModal());
    click("join", () => found("join").close());
    click("others", () => (found("answers").hidden = !found("answers").hidden));
  }

  /** The votes, as the master has them. */
  take(ballot) {
    if (this.explained && ballot?.chosen && !this.ballot?.chosen) found("answers").hidden = false;
    const wasAlone = this.alone;
    this.ballot = ballot;
    if (this.shown && wasAlone !== this.alone) this.show(...this.shown);
    else this.tell();
  }

  /** Whether the master has done it. The buttons rest meanwhile, because a repeated "again" would skip a round. */
  async order(what) {
    this.isOrdering = true;
    try {
      const [, step] = this.shown;
      const known = this.ballot;
      const ballot = await post("/lesson/ballot", { page, what, step });
      if (this.ballot === known) this.take(ballot);
      return true;
    } catch (error) {
      say("votes-said", undone(error));
      return false;
    } finally {
      this.isOrdering = false;
    }
  }

  /** Whether no class votes. A class must not see the right answer before its last round. */
  get alone() {
    const { url, chosen, round = 1, has_phones } = this.ballot ?? {};
    return !url && !chosen && round === 1 && !has_phones;
  }

  /** `asked`: the question stands, and nothing has been done yet; `told`: the reason is there. */
  show(question, step, state) {
    const { asked, told, looks } = state;
    this.shown = [question, step, state];
    this.asked = asked;
    this.explained = told;
    const mine = this.taken[step]?.number;
    const revealed = told || (this.alone && mine != null);
    const list = found("answers");
    list.hidden = !asked && !(told && this.ballot?.chosen);
    found("others").hidden = !told;
    list.replaceChildren(
      ...question.answers.map(([answer, unless], number) => {
        const mark = !revealed ? "" : !unless ? "right" : number === mine ? "wrong" : "";
        const words = `${answer}${{ right: " ✓", wrong: " ✗" }[mark] ?? ""}${told && unless ? ` — ${unless}` : ""}`;
        const one = h("button", { role: "radio", "aria-checked": `${number === mine}`, class: mark, disabled: !asked || looks || revealed }, h("b", {}, LETTERS[number]), ` ${words}`, h("i", "bar"));
        click(one, () => {
          this.taken[step] = { number };
          sessionStorage.setItem(TAKEN, JSON.stringify(this.taken));
          this.show(...this.shown);
          (this.alone ? found("lesson-do") : list.children[number]).focus();
        });
        return one;
      }),
    );
    this.showFeedback(question, revealed && (asked || (told && !this.alone)) ? mine : null);
    this.tell(looks);
  }

  /** Says whether the answer with the index `mine` is right. Says nothing if `mine` is null. */
  showFeedback(question, mine) {
    const right = rightOf(question);
    const chosen = question.answers[mine];
    found("feedback").className = !chosen ? "" : mine === right ? "right" : "wrong";
    if (!chosen) return say("feedback", "");
    const outcome = mine === right ? `✓ ${LETTERS[mine]} is right.` : `✗ ${LETTERS[mine]} is wrong.`;
    const reason = mine === right ? "" : ` ${chosen[1]} The right answer is ${LETTERS[right]}.`;
    put("feedback", h("b", {}, outcome), reason, this.asked ? ` To see it happen, press “${question.do[0]}”.` : "");
  }

  /** How many have chosen; how, when the answers are shown. A second round stands beside the first. */
  tell(looks = this.looks) {
    this.looks = looks;
    const { url, step } = this.ballot ?? {};
    const isBehind = step !== undefined && step !== this.shown?.[1]; // the master has not heard of this step yet
    const { round = 1, chosen = 0, counts, first = [] } = (isBehind ? null : this.ballot) ?? {};
    const votes = found("votes");
    votes.hidden = !this.asked || (this.alone && !first.length);
    say("votes-said", `${chosen} vote${chosen === 1 ? "" : "s"}${round > 1 ? ` in round ${round}` : ""}`);
    found("votes-show").hidden = looks || !chosen || !!counts;
    found("votes-again").hidden = looks || !counts;
    const code = found("votes-code");
    found("votes-enlarge").hidden = found("votes-address").hidden = !url;
    for (const image of [code, found("join-code")]) if (url && !image.src) image.src = "vote/code.svg";
    if (url !== this.url) for (const id of ["votes-address", "join-address"]) put(id, ...(url ? addressParts(`${url}/vote`) : []));
    this.url = url;
    const withCounts = (this.asked && !this.alone) || (this.explained && chosen > 0);
    const most = Math.max(1, ...(counts ?? []), ...first);
    [...found("answers").children].forEach((one, number) => {
      const [now, before] = [counts?.[number], first[number]];
      const bar = one.querySelector(".bar");
      say(bar, withCounts ? [before, now].filter((count) => count != null).join(" → ") : "");
      for (const [name, count] of [["--first", before], ["--now", now]]) bar.style.setProperty(name, withCounts ? (count ?? 0) / most : 0);
    });
  }

  /** At the end of the lesson, shows the score and a row for each step, if the student has answered any question. */
  showScore(steps, atEnd) {
    found("summary").hidden = !atEnd || !Object.keys(this.taken).length;
    if (found("summary").hidden) return;
    const outcomes = steps.map((question, step) => {
      const mine = this.taken[step]?.number;
      return !question.answers[mine] ? "skipped" : mine === rightOf(question) ? "right" : "wrong";
    });
    say("score", `You answered ${outcomes.filter((outcome) => outcome === "right").length} of ${steps.length} questions correctly.`);
    put("taken", ...steps.map((question, step) => {
      const outcome = outcomes[step];
      const sign = h("b", { role: "img", "aria-label": outcome }, { right: "✓", wrong: "✗", skipped: "–" }[outcome]);
      return h("li", outcome, h("details", {},
        h("summary", {}, sign, ` ${step + 1}. ${question.title}${outcome === "skipped" ? " (not answered)" : ""}`),
        h("p", {}, question.ask),
        outcome === "wrong" ? h("p", {}, h("b", {}, "Your answer: "), question.answers[this.taken[step].number][0]) : null,
        h("p", {}, h("b", {}, "Right answer: "), question.answers[rightOf(question)][0]),
        h("p", {}, question.why)));
    }));
  }

  /** Discards the student's answers, so that the lesson can be taken again. */
  forget() {
    this.taken = {};
    sessionStorage.removeItem(TAKEN);
  }
}
