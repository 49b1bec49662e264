// Shows the course's pages as HTML: the contents, the lists, the glossary and the search. See site/app/contents.py.

import { on, send } from "./bridge.js";
import { element, focusQuietly, setText } from "./elements.js";

const contents = document.getElementById("contents");
const part = (name) => document.getElementById(`contents-${name}`);

let shown;

const activate = (target) => send({ kind: "contents_action", target });

/** Create a link if the item has an address, a button if it has a target, and otherwise a plain element. */
function control(classes, { href, target }, ...children) {
  if (href) return element(`a${classes}`, { href }, ...children);
  if (!target) return element(`div${classes}`, {}, ...children);
  const attributes = { type: "button", "data-target": JSON.stringify(target), onclick: () => activate(target) };
  return element(`button${classes}`, attributes, ...children);
}

const heading = (title, status) =>
  element("header", {}, element("h2", {}, title), status && element("span.status", {}, status));

function thumbnail({ number, node_colours }) {
  const nodes = node_colours.map((colour, index) => {
    const node = element("i");
    node.style.setProperty("--turn", `${index / node_colours.length}turn`);
    node.style.setProperty("--colour", colour);
    return node;
  });
  return element("span.thumbnail", {}, String(number), nodes);
}

function lessonCard(lesson) {
  const state = element(`span.state.${lesson.is_done ? "done" : "started"}`, {}, lesson.state);
  const footer = element("span.status", {}, lesson.subtitle, " ", lesson.state && state);
  const card = control(".card.lesson-card", lesson, thumbnail(lesson), " ", element("strong", {}, lesson.title), " ", footer);
  return element("li", {}, card);
}

const chapter = ({ title, status, lessons }) =>
  element("section", {}, heading(title, status), element("ol", {}, lessons.map(lessonCard)));

function row(item) {
  const cells = ["title", "description", "annotation"].map((name) => element(`span.${name}`, {}, item[name], " "));
  return element("li", {}, control(".row", item, cells));
}

function group({ title, status, description, rows, buttons }) {
  return element(
    "section.card.group",
    {},
    title && heading(title, status),
    description && element("p", {}, description),
    rows.length > 0 && element("ul", {}, rows.map(row)),
    buttons.length > 0 && element("p.buttons", {}, buttons.map((each) => control(".button", each, each.label))),
  );
}

on("contents", ({ page }) => {
  const previous = shown;
  shown = page;
  contents.hidden = !page;
  if (!page) return;
  const [field, focused] = [part("query"), document.activeElement];
  const focusedIndex = [...contents.querySelectorAll("button")].indexOf(focused);
  Object.assign(contents, { lang: page.language }).dataset.page = page.name;
  for (const name of ["title", "description", "notice"]) setText(part(name), page[name]);
  Object.assign(field, { placeholder: page.search_prompt, ariaLabel: page.search_prompt });
  if (focused !== field || page.query === null) field.value = page.query ?? "";
  part("start").replaceChildren(page.start ? control(".button.primary", page.start, page.start.label) : "");
  part("buttons").replaceChildren(...page.buttons.map((each) => control(".button", each, each.label)));
  part("chapters").replaceChildren(...page.chapters.map(chapter));
  part("groups").replaceChildren(...page.groups.map(group));
  if (previous?.name !== page.name) {
    contents.scrollTop = 0;
    if (focused !== field) focusQuietly(page.query === null ? part("title") : field);
  } else if (focusedIndex >= 0) {
    focusQuietly(contents.querySelectorAll("button")[focusedIndex] ?? part("title"));
  }
});

part("dismiss").onclick = () => activate(["dismiss"]); // Activating any element clears the notice.
part("query").oninput = ({ target }) => send({ kind: "contents_search", query: target.value }, { latestOnly: true });
part("search").onsubmit = (event) => {
  event.preventDefault();
  if (shown.name === "search") activate(["key", "\r"]);
};
