// Forwards the mouse, the wheel and touches on the panels to Python.
//
// A touch counts only once its meaning is clear: a tap is a click, a long press is a right click, and a movement
// scrolls or drags. The browser scrolls the page itself where surface.css allows it, and then cancels the touch.

import { send } from "./bridge.js";
import { canScroll, surface, toPanel } from "./panels.js";

const PIXELS_PER_NOTCH = 60;
const PIXELS_PER_WHEEL_UNIT = [1, 20, 400]; // indexed by WheelEvent.deltaMode: pixels, lines, pages
const LONG_PRESS_MS = 500;
const DOUBLE_CLICK_MS = 400;
const TAP_TOLERANCE_PX = 10;

/** The axis along which the contents of a panel scroll. */
const SCROLL_AXES = { body: "y", tabs: "y", logs: "x" };

/** The current press: its pointer, canvas, first and latest events, and state (undecided, drag, scroll or done). */
let gesture;
let previousPress;

function forward(action, canvas, { clientX, clientY }) {
  const message = { kind: "pointer", action, ...toPanel(canvas, clientX, clientY) };
  // A release is never dropped, or the window would go on dragging.
  return send(message, { droppable: action !== "release", merge: action === "move" ? keepLatestMove : undefined });
}

const keepLatestMove = (last, next) => (last.action === "move" && last.panel === next.panel ? next : undefined);
const addDistances = (last, next) =>
  last.panel === next.panel ? { ...next, notches_up: last.notches_up + next.notches_up } : undefined;
const distance = (a, b) => Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY);

function scroll(canvas, pixelsUp) {
  const message = { kind: "wheel", panel: canvas.dataset.panel, notches_up: pixelsUp / PIXELS_PER_NOTCH };
  send(message, { droppable: true, merge: addDistances });
}

function press(event) {
  const isDouble =
    previousPress &&
    event.timeStamp - previousPress.timeStamp < DOUBLE_CLICK_MS &&
    distance(event, previousPress) < TAP_TOLERANCE_PX;
  previousPress = isDouble ? undefined : event;
  gesture.state = forward(isDouble ? "double_press" : "press", gesture.canvas, event) ? "drag" : "done";
}

function longPress() {
  gesture.state = "done";
  forward("move", gesture.canvas, gesture.first); // shows the tooltip of a truncated text
  forward("right_press", gesture.canvas, gesture.first);
}

function beginTouchMovement(event) {
  const { canvas, first } = gesture;
  const axis = Math.abs(event.clientX - first.clientX) > Math.abs(event.clientY - first.clientY) ? "x" : "y";
  clearTimeout(gesture.timer);
  if (canvas.dataset.panel in SCROLL_AXES) gesture.state = "scroll";
  else if (axis === "y" && canScroll()) gesture.state = "done";
  else press(first);
}

function endGesture(event) {
  if (event.pointerId !== gesture?.id) return;
  const { canvas } = gesture;
  clearTimeout(gesture.timer);
  if (gesture.state === "undecided" && event.type === "pointerup") {
    forward("move", canvas, gesture.first);
    press(gesture.first);
  }
  if (gesture.state === "drag") forward("release", canvas, gesture.latest);
  if (event.pointerType === "touch" && gesture.state === "drag") forward("leave", canvas, event);
  gesture = undefined;
}

function onCanvas(type, handler, options) {
  surface.addEventListener(type, (event) => event.target.dataset.panel && handler(event, event.target), options);
}

onCanvas("pointerdown", (event, canvas) => {
  if (!event.isPrimary) return;
  if (event.button === 2 || (event.button === 0 && event.ctrlKey)) return forward("right_press", canvas, event);
  if (event.button !== 0) return;
  gesture = { id: event.pointerId, canvas, first: event, latest: event, state: "undecided" };
  canvas.setPointerCapture(event.pointerId);
  if (event.pointerType === "touch") gesture.timer = setTimeout(longPress, LONG_PRESS_MS);
  else press(event);
});

onCanvas("pointermove", (event, canvas) => {
  if (event.pointerId !== gesture?.id) return event.pointerType === "touch" || forward("move", canvas, event);
  if (gesture.state === "undecided" && distance(event, gesture.first) > TAP_TOLERANCE_PX) beginTouchMovement(event);
  if (gesture.state === "undecided") return;
  if (gesture.state === "drag" && distance(event, gesture.latest) > 0) forward("drag", gesture.canvas, event);
  if (gesture.state === "scroll") {
    const coordinate = SCROLL_AXES[canvas.dataset.panel] === "x" ? "clientX" : "clientY";
    scroll(canvas, event[coordinate] - gesture.latest[coordinate]);
  }
  gesture.latest = event;
});

// These are on the window, because a press may remove the canvas that it began on.
addEventListener("pointerup", endGesture);
addEventListener("pointercancel", endGesture);

onCanvas("pointerout", (event, canvas) => event.pointerType === "touch" || forward("leave", canvas, event));
onCanvas("contextmenu", (event) => event.preventDefault());

onCanvas(
  "wheel",
  (event, canvas) => {
    if (document.body.dataset.view === "landing") return; // None of its panels scrolls.
    const axis = SCROLL_AXES[canvas.dataset.panel];
    const isSideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
    const isForPanel = axis === "y" ? !isSideways : axis === "x" && (isSideways || !canScroll());
    if (!isForPanel || event.ctrlKey) return; // Control and the wheel zoom the page.
    event.preventDefault();
    scroll(canvas, -(isSideways ? event.deltaX : event.deltaY) * PIXELS_PER_WHEEL_UNIT[event.deltaMode]);
  },
  { passive: false },
);
