// Shows a lesson's text, answers and buttons as HTML. The other end is site/app/lesson_text.py.

import { on, send } from "./bridge.js";
import { element, focusQuietly, setText } from "./elements.js";
import { surface } from "./panels.js";

const lesson = document.getElementById("lesson");
const part = (name) => document.getElementById(`lesson-${name}`);
const MARKS = { right: "✓", wrong: "✗" };
const PANEL_MARGIN_PX = 8;

let shown;
let panelBoxes;

/** Ignore the second click of a double click. The first may have led to a question, which it would answer or reveal. */
function act(click, action, fields = {}) {
  if (click.detail < 2) send({ kind: "lesson_action", action, ...fields }, { droppable: true });
}
part("back").onclick = (event) => {
  act(event, "back");
  leaveButtonAfterClick(event);
};
part("next").onclick = (event) => act(event, "next");
// For the same reason, a held key presses a button only once.
lesson.addEventListener("keydown", (event) => {
  if (event.repeat && ["Enter", " "].includes(event.key) && event.target.closest("button")) event.preventDefault();
});

/** After a click or tap, Space should continue the lesson, as on the desktop, and not press the same button again. */
function leaveButtonAfterClick(event) {
  if (event.detail) focusQuietly(part("next"));
}

function createAnswer({ choice }) {
  const onclick = (event) => {
    act(event, "choose", { choice });
    leaveButtonAfterClick(event);
  };
  const letter = element("span.letter");
  return element("button.answer", { type: "button", "data-choice": choice, onclick }, letter, " ", element("span"));
}

/** Update the buttons in place where possible, so that the one with the focus keeps it. */
function showAnswers(answers, isNewQuestion) {
  const group = part("answers");
  if (isNewQuestion || answers.length !== group.children.length) {
    const hadFocus = group.contains(document.activeElement);
    group.replaceChildren(...answers.map(createAnswer));
    if (hadFocus) focusQuietly(part("next"));
  }
  group.hidden = !answers.length;
  answers.forEach(({ letter, text, is_chosen, mark, is_locked }, index) => {
    const button = group.children[index];
    setText(button.firstChild, letter);
    setText(button.lastChild, text);
    Object.assign(button.dataset, { mark, symbol: MARKS[mark] ?? "" });
    Object.assign(button, { ariaPressed: String(is_chosen) }).setAttribute("aria-disabled", Boolean(mark) || is_locked);
  });
}

/** Show a step, or nothing. The buttons of a still step are disabled, because Python cannot answer yet. */
export function showLesson({ content }, { isStill = false } = {}) {
  const previous = shown;
  shown = content;
  lesson.hidden = !content;
  if (!content) return;
  const isNewStep = previous?.title !== content.title || previous.step_index !== content.step_index;
  lesson.lang = content.language;
  for (const name of ["title", "progress", "text", "verdict", "explanation", "violation"]) {
    setText(part(name), content[name]);
  }
  setText(part("back"), content.back_label);
  if (content.step_index === 0 && document.activeElement === part("back")) focusQuietly(part("next"));
  part("back").hidden = content.step_index === 0;
  setText(part("next"), content.next_label);
  Object.assign(part("bar"), { max: content.step_count, value: content.step_index + 1 });
  showAnswers(content.answers, isNewStep);
  for (const button of lesson.querySelectorAll("button")) button.disabled = isStill;
  lesson.dataset.step = content.step_index + 1;
  if (!previous) focusQuietly(part("title"));
  fitText();
  revealPanel();
  if (isNewStep) part("body").scrollTop = 0;
  const hasNewResult = ["verdict", "explanation", "violation"].some((key) => content[key] && content[key] !== previous?.[key]);
  if (hasNewResult) revealResult();
}
on("lesson", showLesson);

/** In one column, scroll to the panel that the step discusses. The header scrolls away as a whole, or not at all. */
function revealPanel() {
  if (!shown || document.body.dataset.view !== "lesson" || lesson.classList.contains("over-tab")) return;
  const find = (name) => surface.querySelector(`canvas[data-panel=${name}]`);
  const [cluster, panel] = [find("cluster"), find(shown.panel) ?? find("cluster")];
  if (!panel) return;
  const overflow = (each) => each.offsetTop + each.offsetHeight + PANEL_MARGIN_PX - surface.clientHeight;
  const distance = overflow(panel);
  const [first, last] = [cluster, panel].map((each) => each.offsetTop - PANEL_MARGIN_PX);
  surface.scrollTop = overflow(find("logs") ?? panel) > 0 ? Math.min(Math.max(distance, first), last) : 0;
}

// A panel appears a frame after the step that introduces it. Other frames must not undo the user's scrolling.
on("paint", ({ panels }) => {
  const boxes = String(panels.filter(({ outline }) => !outline).map(({ box }) => box));
  if (boxes !== panelBoxes) revealPanel();
  panelBoxes = boxes;
});

/** Use the smaller size for a step that would otherwise have to be scrolled. */
function fitText() {
  lesson.classList.remove("crowded");
  lesson.classList.toggle("crowded", part("body").scrollHeight > part("body").clientHeight);
}

/** Scroll the lesson, but not the page or a page that embeds it, until as much of the result as fits is visible. */
function revealResult() {
  const [view, result] = [part("body"), part("result")].map((each) => each.getBoundingClientRect());
  part("body").scrollBy(0, Math.max(0, Math.min(result.bottom + 8 - view.bottom, result.top - view.top)));
}

export function placeLesson({ box, is_covered }) {
  lesson.classList.toggle("over-tab", Boolean(box));
  lesson.classList.toggle("covered", is_covered);
  if (!box) return;
  const [left, top, right, bottom] = box;
  for (const [name, pixels] of Object.entries({ left, top, width: right - left, height: bottom - top })) {
    lesson.style.setProperty(`--${name}`, `calc(${pixels}px * var(--zoom))`);
  }
  fitText();
}
on("lesson_place", placeLesson);

// In a low window the panels scroll, and the text that lies over one of them has to follow.
surface.addEventListener("scroll", ({ target }) => {
  lesson.style.setProperty("--scrolled", `${target.scrollTop}px`);
});
