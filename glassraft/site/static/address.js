// Keeps the address bar and the history in step with site/app/router.py, and copies links.

import { on, send } from "./bridge.js";
import { element } from "./elements.js";
import { hideMessage, showMessage } from "./message.js";

// Browsers refuse to change the address more than a few times per second.
const REPLACE_INTERVAL_MS = 350;
const COPIED_LABEL_MS = 2000;

const isFramed = window.self !== window.top;
let isEmbedded = false;
let visit = 0; // Counts the user's navigations, so that a late message about the previous one can be ignored.
let fragment = "";
let entryState = null; // What the history entry remembers besides its link; see `EntryState` in site/app/address.py.
let linkProblem = "";
let replaceTimer = null;

function url(text) {
  return location.href.split("#")[0] + (text ? `#${text}` : "");
}

function readAddress() {
  const fields = location.hash.slice(1).split("&");
  // An embedded page stays compact when one of its own links is followed.
  isEmbedded = fields.some((field) => /^embed(=|$)/.test(field)) || (isEmbedded && isFramed);
  document.body.toggleAttribute("data-embed", isEmbedded);
  fragment = fields.filter((field) => !/^embed(=|$)/.test(field)).join("&");
  fullPageLink.href = url(fragment);
  entryState = history.state;
  linkProblem = "";
  hideMessage();
  send({ kind: "address", fragment, entry_state: entryState, visit: ++visit }, { latestOnly: true });
}

function writeAddress(method) {
  const target = url([fragment, isEmbedded && "embed"].filter(Boolean).join("&"));
  try {
    const isNew = target !== location.href;
    if (isNew || JSON.stringify(entryState) !== JSON.stringify(history.state)) {
      history[isNew ? method : "replaceState"](entryState, "", target);
    }
  } catch {
    // The browser has refused. The page works without it, and "Copy link" does not depend on it.
  }
}

function replaceSoon() {
  if (replaceTimer !== null) return;
  const [fragmentBefore, stateBefore] = [fragment, entryState];
  writeAddress("replaceState");
  replaceTimer = setTimeout(() => {
    replaceTimer = null;
    if (fragment !== fragmentBefore || entryState !== stateBefore) replaceSoon();
  }, REPLACE_INTERVAL_MS);
}

async function copyLink() {
  if (linkProblem) return showMessage(linkProblem);
  try {
    await navigator.clipboard.writeText(url(fragment));
  } catch {
    return showMessage("This page may not use the clipboard. Copy the link from here:", url(fragment));
  }
  copyButton.textContent = "Copied";
  setTimeout(() => (copyButton.textContent = "Copy link"), COPIED_LABEL_MS);
}

const copyButton = element("button.button", { id: "copy-link", "aria-live": "polite", onclick: copyLink }, "Copy link");
const fullPageLink = element("a.button", { id: "open-full", target: "_blank" }, "Open in a new tab");
document.getElementById("tools").append(copyButton, fullPageLink);

on("route", (route) => {
  if (route.visit !== visit) return;
  document.body.dataset.view = route.view;
  linkProblem = route.link_problem;
  if (route.history === "keep") return;
  // A frame shares the history of the page around it, whose back button must keep turning its own slides.
  const isNewEntry = route.history === "push" && !isFramed;
  if (route.history === "push") hideMessage();
  if (isNewEntry) writeAddress("replaceState");
  fragment = route.fragment;
  entryState = route.entry_state;
  fullPageLink.href = url(fragment);
  if (isNewEntry) writeAddress("pushState");
  else replaceSoon();
});

addEventListener("click", (event) => {
  const link = event.target.closest?.("a[href^='#']");
  if (!link || event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey) return;
  writeAddress("replaceState"); // A waiting change belongs to the entry that is being left.
  if (!isFramed) return;
  event.preventDefault();
  location.replace(link.href);
});
// Unlike "hashchange", this event arrives before a timer can write the old fragment over the new one.
addEventListener("popstate", readAddress);
readAddress();
