// The window's menus, tooltip and text dialog, as HTML that works with a keyboard and a screen reader.

import { on, send } from "./bridge.js";
import { element } from "./elements.js";
import { surface, toViewport } from "./panels.js";

const GAP_PX = 6;

let menu;
let tooltip;
let dialog;

/** Show an element to the right of a box in a panel, or else below, left or above it, and within the viewport. */
function showBeside(popup, panel, [x0, y0, x1, y1], gap) {
  surface.append(popup);
  const [from, to] = [toViewport(panel, x0, y0), toViewport(panel, x1, y1)];
  const { width, height } = popup.getBoundingClientRect();
  const maxLeft = document.documentElement.clientWidth - width;
  const maxTop = document.documentElement.clientHeight - height;
  const left = Math.max(0, Math.min(from.x, maxLeft));
  const top = Math.max(0, Math.min(from.y, maxTop));
  const candidates = [
    [to.x + gap, top],
    [left, to.y + gap],
    [from.x - gap - width, top],
    [left, from.y - gap - height],
  ];
  const [x, y] = candidates.find(([x, y]) => x >= 0 && x <= maxLeft && y >= 0 && y <= maxTop) ?? [left, top];
  Object.assign(popup.style, { left: `${x}px`, top: `${y}px` });
}

// Menus

function closeMenu() {
  const closing = menu;
  menu = undefined;
  if (closing?.contains(document.activeElement)) surface.focus({ preventScroll: true });
  closing?.remove();
}

function createMenuItem({ label, key, reason }, choose) {
  const attributes = { type: "button", role: "menuitem", tabindex: -1, "aria-disabled": Boolean(reason) };
  const shortcut = element("kbd", { "aria-hidden": true }, key);
  const item = element("button", attributes, element("span", {}, reason ? `${label}: ${reason}` : label), shortcut);
  if (key) item.setAttribute("aria-keyshortcuts", key);
  // A tap opens the menu, and the click that follows that tap must not choose the item under the finger.
  // A click from a key or a screen reader has no `detail`. Older iOS gives a tap's click the wrong `pointerType`.
  let wasPressed = false;
  item.onpointerdown = () => (wasPressed = true);
  item.onpointermove = () => item.focus({ preventScroll: true });
  item.onclick = (event) => !reason && (wasPressed || event.detail === 0) && choose();
  return item;
}

function onMenuKey(event) {
  const items = [...menu.children].filter((item) => item.offsetHeight);
  const index = items.indexOf(document.activeElement);
  const next = { ArrowDown: index + 1, ArrowUp: Math.max(0, index) - 1, Home: 0, End: -1 }[event.key];
  const isShortcut = event.key.length === 1 && event.key !== " ";
  if (next !== undefined) items.at(next % items.length).focus();
  if (isShortcut || event.key === "Escape" || event.key === "Tab") closeMenu();
  if (next !== undefined || event.key === "Escape") event.preventDefault();
  if (!isShortcut) event.stopPropagation();
}

on("menu", ({ id, items, panel, beside }) => {
  closeMenu();
  tooltip?.remove();
  if (!items.length) return;
  const choose = (index) => {
    closeMenu();
    send({ kind: "answer", id, index });
  };
  const children = items.map((item, index) => createMenuItem(item, () => choose(index)));
  menu = element("div", { class: "surface-menu", role: "menu", "aria-label": "Actions", tabindex: -1 }, ...children);
  menu.onkeydown = onMenuKey;
  menu.oncontextmenu = (event) => event.preventDefault();
  showBeside(menu, panel, beside, GAP_PX);
  menu.focus({ preventScroll: true });
});

addEventListener("pointerdown", (event) => menu?.contains(event.target) || closeMenu(), { capture: true });
addEventListener("resize", closeMenu);

// The mouse events that follow a tap would otherwise take the focus from a menu that the tap has opened.
surface.addEventListener("mousedown", (event) => menu && !menu.contains(event.target) && event.preventDefault());

// The tooltip

on("tooltip", ({ text, panel, beside }) => {
  tooltip?.remove();
  if (!text || menu) return;
  tooltip = element("div", { class: "surface-tooltip", role: "tooltip" }, text);
  showBeside(tooltip, panel, beside, 2 * GAP_PX);
});

// The dialog

on("dialog", ({ id, question, initial }) => {
  dialog?.close();
  const input = element("input", { value: initial, autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  const cancel = element("button", { type: "button", class: "button" }, "Cancel");
  const buttons = element("p", {}, cancel, element("button", { class: "button primary" }, "OK"));
  const form = element("form", { method: "dialog" }, element("label", {}, question, input), buttons);
  const opened = (dialog = element("dialog", { class: "surface-dialog", "aria-label": question }, form));
  form.onsubmit = () => void send({ kind: "answer", id, text: input.value });
  cancel.onclick = () => opened.close();
  opened.onclose = () => opened.remove();
  document.body.append(opened);
  opened.showModal();
  input.select();
});

on("close_popups", () => {
  closeMenu();
  tooltip?.remove();
  dialog?.close();
});
