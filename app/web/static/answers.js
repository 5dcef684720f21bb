// The answers to the lesson's question: what one takes for true alone, and what a class does, in bars.

import { click, found, h, page, post, say } from "./dom.js";

const TAKEN = "lesson answers"; // by step, as long as this tab lives
const LETTERS = "ABCD";

export class Answers {
  constructor() {
    this.ballot = null;
    this.taken = JSON.parse(sessionStorage.getItem(TAKEN) ?? "{}");
    click("votes-show", () => this.order("show"));
    click("votes-again", () => this.order("again"));
    click("votes-enlarge", () => found("join").showModal());
    click("join", () => found("join").close());
    click("others", () => (found("answers").hidden = !found("answers").hidden));
  }

  /** The votes, as the master has them. */
  take(ballot) {
    if (this.explained && ballot?.chosen && !this.ballot?.chosen) found("answers").hidden = false;
    this.ballot = ballot;
    this.tell();
  }

  async order(what) {
    await post("/lesson/ballot", { page, what }).catch((error) => say("votes-said", error.message));
  }

  /** `asked`: the question stands, and nothing has been done yet; `told`: the reason is there. */
  show({ answers, ask, why }, step, { asked, told, looks }) {
    this.asked = asked;
    this.explained = told;
    const list = found("answers");
    list.hidden = !asked && !(told && this.ballot?.chosen);
    found("others").hidden = !told;
    list.replaceChildren(
      ...answers.map(([answer, unless], number) => {
        const taken = this.taken[step]?.number === number;
        const words = told ? (unless ? `${answer}. ${unless}` : `${answer} ✓`) : answer; // what one chose has the same frame
        const one = h("button", { role: "radio", "aria-checked": `${taken}`, class: told && !unless ? "right" : "", disabled: !asked || looks }, h("b", {}, LETTERS[number]), ` ${words}`, h("i", "bar"));
        click(one, () => {
          this.taken[step] = { number, ask, answer, right: answers.find(([, wrong]) => !wrong)[0], why };
          sessionStorage.setItem(TAKEN, JSON.stringify(this.taken));
          for (const other of list.children) other.setAttribute("aria-checked", `${other === one}`);
        });
        return one;
      }),
    );
    this.tell(looks);
  }

  /** How many have chosen; how, when the answers are shown. A second round stands beside the first. */
  tell(looks = this.looks) {
    this.looks = looks;
    const { round = 1, chosen = 0, counts, first = [], url } = this.ballot ?? {};
    const votes = found("votes");
    votes.hidden = !this.asked || (!chosen && !url && !first.length);
    say("votes-said", `${chosen} ${chosen === 1 ? "has" : "have"} chosen${round > 1 ? ", again" : ""}`);
    found("votes-show").hidden = looks || !chosen || !!counts;
    found("votes-again").hidden = looks || !counts;
    const code = found("votes-code");
    found("votes-enlarge").hidden = found("votes-address").hidden = !url;
    for (const image of [code, found("join-code")]) if (url && !image.src) image.src = "vote/code.svg";
    for (const id of ["votes-address", "join-address"]) say(id, url ? `${url}/vote` : "");
    const withCounts = this.asked || (this.explained && chosen > 0);
    const most = Math.max(1, ...(counts ?? []), ...first);
    [...found("answers").children].forEach((one, number) => {
      const [now, before] = [counts?.[number], first[number]];
      const bar = one.querySelector(".bar");
      say(bar, withCounts ? [before, now].filter((count) => count != null).join(" → ") : "");
      for (const [name, count] of [["--first", before], ["--now", now]]) bar.style.setProperty(name, withCounts ? (count ?? 0) / most : 0);
    });
  }

  /** What one took for true, and what was: for who has gone through it alone. */
  sheet() {
    return Object.values(this.taken).map(({ ask, answer, right, why }) =>
      h("li", {}, ask, h("br"), answer === right ? `You were right: ${right}. ` : `You took for true: ${answer}. It was: ${right}. `, why),
    );
  }
}
