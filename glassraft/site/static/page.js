// The frame of the page: the progress bar, the colours, the current link, the picture's text alternative, and the
// landing cluster's buttons.

import { on, send } from "./bridge.js";
import { element, setText } from "./elements.js";

const loading = document.getElementById("loading");
const SECTIONS = { lessons: "#lessons", lesson: "#lessons", page: "#lessons", playground: "#playground", lab: "#lab" };

// Starting Python and opening the first window take the last tenth of the bar.
on("loading", ({ progress: [fraction] }) => {
  loading.querySelector("progress").value = 0.9 * fraction;
  setText(loading.querySelector("label"), fraction < 1 ? "Downloading Python…" : "Starting Python…");
});
on("route", () => (loading.hidden = true));

/** Until Python has chosen a view, answer a link to anything but the landing page with the progress bar alone. */
function showLoadingView() {
  const { dataset } = document.body;
  const isWaiting = !loading.hidden && document.documentElement.classList.contains("supported");
  if (isWaiting && ["landing", "loading"].includes(dataset.view)) dataset.view = location.hash ? "loading" : "landing";
}
showLoadingView();
addEventListener("popstate", showLoadingView);

on("new_window", () => document.getElementById("surface").scrollTo(0, 0));
on("theme", ({ override }) => (document.documentElement.dataset.theme = override));

function markCurrentSection() {
  for (const link of document.querySelectorAll("#site-header nav a")) {
    if (link.getAttribute("href") === SECTIONS[document.body.dataset.view]) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
}
markCurrentSection();
new MutationObserver(markCurrentSection).observe(document.body, { attributeFilter: ["data-view"] });

function setLines(id, lines) {
  document.getElementById(id).replaceChildren(...lines.map((line) => element("li", {}, line)));
}

on("picture_text", ({ lines, language = "en" }) => {
  setLines("picture-text", lines);
  document.getElementById("picture-text").lang = language;
});
on("picture_notice", ({ text }) => setText(document.getElementById("picture-notice"), text));

const eventsButton = document.getElementById("all-events");
eventsButton.onclick = () => send({ kind: "key", key: "b" });
on("events_button", ({ is_shown, is_open }) => {
  eventsButton.hidden = !is_shown;
  eventsButton.setAttribute("aria-expanded", is_open);
});

const tabChoice = document.getElementById("tab-choice");
let shownTabs;
tabChoice.onchange = () => send({ kind: "select_tab", name: tabChoice.value });

on("tab_text", ({ tabs, selected, lines }) => {
  document.getElementById("tab").hidden = !tabs.length;
  if (String(tabs) !== shownTabs) tabChoice.replaceChildren(...tabs.map(([name, label]) => new Option(label, name)));
  shownTabs = String(tabs);
  tabChoice.value = selected;
  setLines("tab-text", lines);
});

document.getElementById("submit").onclick = () => {
  send({ kind: "key", key: "s" });
  // On a phone, the steps of the submission are below the first screen.
  document.querySelector("canvas[data-panel=tabs]").scrollIntoView({ block: "nearest" });
};

const pauseButton = document.getElementById("pause");
pauseButton.onclick = () => send({ kind: "key", key: " " });
on("landing", ({ is_paused }) => setText(pauseButton, is_paused ? "Resume" : "Pause"));
