// Runs Python's timers in animation frames, and not at all in a hidden tab. See site/app/surface.py.

import { on, send } from "./bridge.js";
import { surface } from "./panels.js";

const OUT_OF_VIEW_DELAY_MS = 250;

let timeout;
let frame;
let isOutOfView = false;

// A picture that has been scrolled away needs few frames.
new IntersectionObserver((entries) => {
  isOutOfView = !entries.at(-1).isIntersecting && surface.clientWidth > 0;
}).observe(surface);

function tickInNextFrame() {
  cancelAnimationFrame(frame);
  if (!document.hidden) frame = requestAnimationFrame(() => send({ kind: "tick" }, { latestOnly: true }));
}

document.addEventListener("visibilitychange", tickInNextFrame);

on("wake", ({ delay_ms }) => {
  clearTimeout(timeout);
  cancelAnimationFrame(frame);
  const delay = Math.max(delay_ms, isOutOfView ? OUT_OF_VIEW_DELAY_MS : 0);
  if (delay < 8) tickInNextFrame();
  else timeout = setTimeout(tickInNextFrame, delay);
});
