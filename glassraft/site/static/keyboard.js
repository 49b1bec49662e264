// Forwards keys to Python, except those that belong to the browser or to an HTML control. Tab always moves the focus.

import { send } from "./bridge.js";
import { canScroll, surface } from "./panels.js";

const KEY_NAMES = {
  ArrowLeft: "Left",
  ArrowRight: "Right",
  ArrowUp: "Up",
  ArrowDown: "Down",
  PageUp: "Prior",
  PageDown: "Next",
  Home: "Home",
  End: "End",
  Enter: "Return",
  Escape: "Escape",
  Backspace: "BackSpace",
};
const SCROLLING_KEYS = ["ArrowUp", "ArrowDown", "PageUp", "PageDown", "Home", "End"];
const PRESENTER_KEYS = ["PageUp", "PageDown"];
const CONTROLS_WITH_OWN_KEYS = "input, textarea, select, dialog, [contenteditable], [data-own-keys]";
const BUTTONS = "button, a[href], summary";

const isCharacter = (key) => [...key].length === 1;

function isBrowserShortcut(event) {
  if (event.getModifierState("AltGraph")) return false;
  // Some keyboard layouts need the Option key for characters such as "[".
  const typesSymbol = isCharacter(event.key) && !/[a-z0-9 ]/i.test(event.key);
  return event.ctrlKey || event.metaKey || (event.altKey && !typesSymbol);
}

/** In a lesson, the keys of a presenter's remote change the step instead of scrolling. */
function isScrollingKey(key) {
  const changesStep = document.body.dataset.view === "lesson" && PRESENTER_KEYS.includes(key);
  return SCROLLING_KEYS.includes(key) && !changesStep;
}

function belongsToPage({ key, target }) {
  if (target.closest(CONTROLS_WITH_OWN_KEYS)) return true;
  if (key === "Enter" || key === " ") {
    if (target.closest(BUTTONS)) return true;
  }
  const hasFocus = target === surface || target === document.body;
  if (isScrollingKey(key) && !hasFocus) return true;
  const documentScrolls = document.scrollingElement.scrollHeight > innerHeight + 1;
  return documentScrolls && target !== surface && (key === " " || isScrollingKey(key));
}

// The focus ring is for users who arrive by Tab. After a click, the first shortcut would otherwise make it appear.
surface.addEventListener("pointerdown", () => surface.classList.add("pointed-at"));

addEventListener("keydown", (event) => {
  if (event.key === "Tab") surface.classList.remove("pointed-at");
  const key = isCharacter(event.key) ? event.key : KEY_NAMES[event.key];
  const showsWindow = surface.clientWidth > 0 && surface.querySelector("canvas");
  if (!key || !showsWindow || event.defaultPrevented || event.isComposing) return;
  if (isBrowserShortcut(event) || belongsToPage(event)) return;
  if (!(isScrollingKey(event.key) && canScroll())) event.preventDefault();
  // A key that is held down must stop acting when it is released, so its repetitions do not accumulate.
  const skipRepetition = (last, next) => (event.repeat && last.key === next.key ? last : undefined);
  send({ kind: "key", key, shift: event.shiftKey, is_repeat: event.repeat }, { droppable: true, merge: skipRepetition });
});
