// Paints shapes on a canvas as the Tk window does. The rows come from site/app/surface.py.

import { on } from "./bridge.js";

const FULL_TURN = 2 * Math.PI;
const TWELVE_O_CLOCK = -Math.PI / 2;
const HATCH_SPACING = 7;
const HATCH_WIDTH = 1.7;
const TEXT_ALIGNMENTS = { w: "left", e: "right" };

const fonts = new Map();
let context;
let scale;
let currentFont;

on("fonts", (message) => {
  const ruler = document.createElement("canvas").getContext("2d");
  for (const [name, css] of Object.entries(message.fonts)) {
    ruler.font = css;
    const { fontBoundingBoxAscent: ascent, fontBoundingBoxDescent: descent } = ruler.measureText("x");
    fonts.set(name, { css, ascent, descent });
  }
});

/** Replace the picture on a canvas. `pixelScale` is device pixels per logical pixel, and `top` the scroll position. */
export function paint(canvas, rows, pixelScale, top) {
  context = canvas.getContext("2d");
  scale = pixelScale;
  currentFont = undefined;
  context.resetTransform();
  context.clearRect(0, 0, canvas.width, canvas.height);
  context.setTransform(scale, 0, 0, scale, 0, -Math.round(top * scale));
  context.lineJoin = "round";
  for (const [kind, ...fields] of rows) {
    context.beginPath();
    SHAPES[kind](...fields);
  }
}

// Straight edges lie on whole device pixels, which keeps them sharp.
const snap = (value) => Math.round(value * scale) / scale;
const snapWidth = (width) => Math.max(1 / scale, snap(width));

function fill(colour) {
  if (!colour) return;
  context.fillStyle = colour;
  context.fill();
}

function stroke(colour, width, dash) {
  if (!colour || !width) return;
  context.strokeStyle = colour;
  context.lineWidth = width;
  if (dash) context.setLineDash(dash);
  context.stroke();
  if (dash) context.setLineDash([]);
}

function clipped(draw) {
  context.save();
  context.clip();
  draw();
  context.restore();
}

function hatch(x, y, r, colour) {
  context.translate(x, y);
  context.rotate(Math.PI / 4);
  context.beginPath();
  for (let offset = (0.5 - Math.ceil(r / HATCH_SPACING)) * HATCH_SPACING; offset < r; offset += HATCH_SPACING) {
    context.moveTo(offset, -r);
    context.lineTo(offset, r);
  }
  stroke(colour, HATCH_WIDTH);
}

/** Stretch a dash pattern so that it fits around a circle a whole number of times. */
function fitDashes([dash, gap], r) {
  const count = Math.max(4, Math.round((FULL_TURN * r) / (dash + gap)));
  const stretch = (FULL_TURN * r) / count / (dash + gap);
  return [dash * stretch, gap * stretch];
}

const SHAPES = {
  Circle(x, y, r, fillColour, outline, width, dash, hatchColour) {
    if (r <= 0) return;
    const trace = (radius) => context.arc(snap(x), snap(y), radius, TWELVE_O_CLOCK, TWELVE_O_CLOCK + FULL_TURN);
    trace(outline ? Math.max(0, r - width / 2 + 0.5) : r);
    fill(fillColour);
    if (fillColour && hatchColour) clipped(() => hatch(snap(x), snap(y), r, hatchColour));
    context.beginPath();
    trace(r);
    stroke(outline, width, dash && fitDashes(dash, r));
  },

  Arc(x, y, r, fraction, colour, width) {
    if (r <= 0 || fraction <= 0) return;
    context.arc(snap(x), snap(y), r, TWELVE_O_CLOCK, TWELVE_O_CLOCK + fraction * FULL_TURN);
    stroke(colour, width);
  },

  Line(points, colour, width, dash) {
    const isDiagonal = points.length === 2 && points[0][0] !== points[1][0] && points[0][1] !== points[1][1];
    if (isDiagonal) {
      for (const [x, y] of points) context.lineTo(x, y);
      return stroke(colour, width, dash);
    }
    const snapped = snapWidth(width);
    const shift = (Math.round(snapped * scale) % 2) / 2 / scale;
    const isHorizontal = points.every(([, y]) => y === points[0][1]);
    const isVertical = points.every(([x]) => x === points[0][0]);
    const [dx, dy] = [isHorizontal ? 0 : shift, isVertical ? 0 : shift];
    for (const [x, y] of points) context.lineTo(snap(x) + dx, snap(y) + dy);
    stroke(colour, snapped, dash);
  },

  Rect(x0, y0, x1, y1, fillColour, outline, width, radius) {
    const line = outline && width ? snapWidth(width) : 0;
    const [left, top] = [snap(Math.min(x0, x1)), snap(Math.min(y0, y1))];
    const [right, bottom] = [snap(Math.max(x0, x1)), snap(Math.max(y0, y1))];
    // As in Tk, a rectangle covers at least one pixel, and its outline lies inside it.
    const size = [right - left, bottom - top].map((side) => Math.max(side, 1 / scale) - line);
    if (radius) context.roundRect(left + line / 2, top + line / 2, ...size, Math.max(0, radius - line / 2));
    else context.rect(left + line / 2, top + line / 2, ...size);
    fill(fillColour);
    stroke(outline, line);
  },

  Polygon(x, y, corners, fillColour, outline, width) {
    for (const [dx, dy] of corners) context.lineTo(snap(x) + dx, snap(y) + dy);
    context.closePath();
    fill(fillColour);
    if (outline && width) clipped(() => stroke(outline, 2 * width));
  },

  Text(x, y, text, colour, font, anchor) {
    const { css, ascent, descent } = fonts.get(font);
    if (font !== currentFont) context.font = css;
    currentFont = font;
    context.fillStyle = colour;
    context.textAlign = TEXT_ALIGNMENTS[anchor] ?? "center";
    const baseline = anchor === "n" ? ascent : anchor === "s" ? -descent : (ascent - descent) / 2;
    context.fillText(text, snap(x), snap(y + baseline));
  },
};
