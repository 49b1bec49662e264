// The panel below the editor: the grader's progress, the result of each stage, a failure, and printed output.

import { element } from "./elements.js";
import { button, listing } from "./lab_controls.js";

const MAX_OUTPUT_CHARACTERS = 20_000;

export class Results {
  #summary = element("p", { id: "lab-summary", role: "status" }, "Press Grade to test your file.");
  #check = element("span", { class: "muted" });
  #bar = element("progress", { "aria-label": "Grading" });
  #progress = element("div", { id: "lab-progress", hidden: "" }, this.#bar, this.#check);
  #outdated = element("p.muted", { id: "lab-outdated", hidden: "" }, "The file has changed since it was graded.");
  #buttons = element("div", { class: "lab-row" });
  #stages = element("ul", { id: "lab-stages" });
  #details = element("div", { id: "lab-failure" });
  #printed = listing("Output in the playground", "");
  #output = element("div", { id: "lab-output", hidden: "" }, element("h3", {}, "Playground output"), this.#printed);
  #body = element("div", { id: "lab-report" }, this.#output, this.#stages, this.#details);
  #actions;
  root = element(
    "section",
    { id: "lab-results", "aria-label": "Results" },
    element("header", {}, element("div", {}, this.#summary, this.#outdated), this.#buttons, this.#progress),
    this.#body,
  );

  /** `actions` has the functions `replay(check)`, `rerun(check)` and `goToLine(number)`. */
  constructor(actions) {
    this.#actions = actions;
  }

  clear() {
    for (const part of [this.#buttons, this.#stages, this.#details]) part.replaceChildren();
    this.clearOutput();
    this.setOutdated(false);
  }

  /** `state` is "running", "passed", "failed" or "stopped". */
  setSummary(text, state) {
    this.#summary.textContent = text;
    this.root.dataset.state = state;
    this.#progress.hidden = state !== "running";
    this.#bar.removeAttribute("value");
    this.#check.textContent = "Starting Python…";
    for (const each of this.#buttons.children) each.ariaDisabled = state === "running";
    if (state === "running") return;
    for (const row of this.#stages.querySelectorAll("[data-status=running]")) this.#setStage(row, state);
    for (const row of this.#stages.querySelectorAll("[data-status=waiting]")) this.#setStage(row, "skipped");
  }

  setOutdated(isOutdated) {
    this.#outdated.hidden = !isOutdated;
  }

  showPlan({ stages }) {
    this.#stages.replaceChildren(...stages.map((name) => element("li", { "data-stage": name })));
    for (const row of this.#stages.children) this.#setStage(row, "waiting");
  }

  showProgress({ check, done, total }) {
    if (total > 1) this.#bar.value = done / total;
    this.#check.textContent = total > 1 ? `${check}, ${done + 1} of ${total}` : check;
    const row = this.#findStage(check.split("/")[0]);
    if (row?.dataset.status === "waiting") this.#setStage(row, "running");
  }

  showStage({ name, status, details }) {
    this.#setStage(this.#findStage(name), status, details);
  }

  showVerdict({ summary, failure, advice }) {
    this.setSummary(summary, failure ? "failed" : "passed");
    if (failure) this.#showFailure(failure);
    if (advice) this.#details.append(element("p", {}, `${advice.text} `, element("code", {}, advice.command)));
    this.#body.scrollTop = 0;
  }

  /** Append what the playground has printed. The output follows its end, unless the user has scrolled back. */
  addOutput(text) {
    const printed = this.#printed;
    const isAtEnd = printed.scrollTop + printed.clientHeight >= printed.scrollHeight - 1;
    printed.textContent = (printed.textContent + text).slice(-MAX_OUTPUT_CHARACTERS);
    this.#output.hidden = false;
    if (isAtEnd) printed.scrollTop = printed.scrollHeight;
  }

  scrollToOutput() {
    this.#printed.scrollTop = this.#printed.scrollHeight;
    this.#body.scrollTop = 0;
  }

  clearOutput() {
    this.#printed.textContent = "";
    this.#output.hidden = true;
  }

  #showFailure({ check, rule, section, explanation, line, line_text, trace, output, can_replay, can_rerun }) {
    const { replay, rerun, goToLine } = this.#actions;
    const titled = (title, lines) => element("div", {}, element("h3", {}, title), listing(title, lines.join("\n")));
    const buttons = [
      can_replay && button("Replay", () => replay(check), { class: "button primary" }),
      can_rerun && button("Rerun this check", () => rerun(check)),
    ];
    const lineButton = button(`Line ${line}`, () => goToLine(line));
    const parts = [
      element("p", { id: "lab-rule" }, element("strong", {}, "Rule:"), ` ${rule} (${section})`),
      element("p", { id: "lab-explanation" }, element("strong", {}, "Problem:"), ` ${explanation}`),
      line && element("p", { id: "lab-line" }, lineButton, element("code", {}, line_text)),
      trace.length && titled("Trace", trace),
      output.length && titled("Your code printed", output),
    ];
    this.#buttons.replaceChildren(...buttons.filter(Boolean));
    this.#details.replaceChildren(...parts.filter(Boolean));
  }

  #findStage(name) {
    return [...this.#stages.children].find((row) => row.dataset.stage === name);
  }

  #setStage(row, status, details = "") {
    row.dataset.status = status;
    row.replaceChildren(...[row.dataset.stage, status, details].map((text) => element("span", {}, text)));
  }
}
