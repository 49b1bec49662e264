// Shows the text and a still picture of a linked lesson until Python has loaded. The build records both, in
// site/first_picture.py. They take the places of the real text and picture, so little moves when those arrive.

import { on } from "./bridge.js";
import { element } from "./elements.js";
import { placeLesson, showLesson } from "./lesson.js";
import index from "./lessons/index.js";
import { setZoom, surface } from "./panels.js";
import { readRecords } from "./progress.js";

const ONE_COLUMN = "(max-width: 859px)";
const picture = element("img", { id: "lesson-picture", alt: "A still picture of the lesson's cluster" });
const locate = (name) => new URL(`lessons/${name}`, import.meta.url);
const downloads = new Map();
let isLoading = document.documentElement.classList.contains("supported");

/** Return the recorded step that the address names, or the one at which the learner left the lesson, if there is one. */
async function findStep(hash) {
  const fields = new URLSearchParams(hash.slice(1));
  const id = Number(fields.get("lesson") || NaN);
  if (!index.ids.includes(id)) return null;
  if (!downloads.has(id)) downloads.set(id, fetch(locate(`${id}.json`)).then((response) => response.json()));
  const [{ texts, places }, records] = [await downloads.get(id), readRecords()];
  const [linkedStep, saved] = [Number(fields.get("step")), records[`lesson ${id}`]];
  const step = linkedStep || (saved?.step ?? 0) + 1;
  const edition = Number((linkedStep ? fields.get("edition") : saved?.edition) ?? 1);
  if (edition === 1 && index.moved.includes(`${id}-${step}`)) return null; // Python finds the step's new place.
  const language = [fields.get("lang"), records.language?.chosen, index.language].find((name) => Object.hasOwn(texts, name));
  return places[step - 1] && { name: `${id}-${step}`, text: texts[language][step - 1], place: places[step - 1] };
}

function hideText() {
  showLesson({ content: null });
  placeLesson({ box: null, is_covered: false });
}

async function update() {
  if (!isLoading) return;
  const { hash } = location;
  const step = await findStep(hash).catch(() => null); // Without it, the page shows only the progress bar.
  if (!isLoading || hash !== location.hash) return;
  hideText();
  setZoom(1);
  if (!step) return picture.remove();
  const narrow = matchMedia(ONE_COLUMN).matches ? "-narrow" : "";
  const dark = matchMedia("(prefers-color-scheme: dark)").matches ? "-dark" : "";
  showLesson(step.text, { isStill: true });
  picture.src = locate(`${step.name}${narrow}${dark}.svg`);
  surface.prepend(picture);
  if (narrow) return;
  // In two columns, the text lies over the picture, which lesson.css has scaled and centred.
  placeLesson(step.place);
  const [width, height] = index.sizes[""];
  const scale = Math.min(surface.clientWidth / width, surface.clientHeight / height);
  const margin = (surface.clientWidth - scale * width) / 2;
  setZoom(scale);
  placeLesson({ ...step.place, box: step.place.box.map((value, i) => value + (i % 2 ? 0 : margin / scale)) });
}

update();
addEventListener("popstate", update);
addEventListener("resize", update);

on("route", ({ view }) => {
  if (isLoading) hideText(); // If the link does lead to a lesson, its text follows in the same batch.
  isLoading = false;
  if (view !== "lesson") picture.remove();
});
on("paint", ({ shapes }) => shapes.cluster?.length && picture.remove());
