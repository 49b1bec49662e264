// The controls from which the lab is built.

import { element } from "./elements.js";

export function button(label, onClick, attributes = {}) {
  // The first click of a double click can change what the button does, such as Playground to New playground.
  const onclick = (event) => void (event.detail > 1 || onClick());
  return element("button.button", { type: "button", onclick, ...attributes }, label);
}

/** Create a drop-down list from pairs of a value and a label. */
export function select(label, options) {
  return element("select", { "aria-label": label }, ...options.map(([value, text]) => new Option(text, value)));
}

/** Create a block of preformatted text that can be scrolled with the keyboard. */
export function listing(label, text) {
  return element("pre", { tabindex: 0, role: "group", "aria-label": label }, text);
}

/** Create an alert, which is hidden until `show(text, ...buttons)` is called. */
export function notice(id) {
  const root = element("div", { id, class: "notice lab-notice", role: "alert", hidden: "" });
  return {
    root,
    show(text, ...buttons) {
      if (root.hidden || root.firstChild.textContent !== text) root.replaceChildren(element("p", {}, text), ...buttons);
      root.hidden = false;
    },
    hide: () => void (root.hidden = true),
  };
}
