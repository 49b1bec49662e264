// The pane beside the editor, which shows either the handout or the picture of a replay or the playground.
//
// The playground runs the student's code in the picture's worker, so this also offers a way out if that one hangs.

import { on, send } from "./bridge.js";
import { element } from "./elements.js";
import { button, notice } from "./lab_controls.js";

const HANG_SECONDS = 8;

const stage = document.getElementById("stage");
const surface = document.getElementById("surface");

export class Pane {
  handout = element("article", { id: "lab-handout", tabindex: 0, "aria-label": "Handout", "data-own-keys": "" });
  #tabs = {
    handout: button("Handout", () => this.#show("handout")),
    picture: button("Picture", () => this.#show("picture")),
  };
  #widen = button("Hide the editor", () => this.#setWide(!("labWide" in document.body.dataset)), { id: "lab-widen" });
  bar = element("div", { id: "lab-tabs", class: "lab-row" }, this.#tabs.handout, this.#tabs.picture, this.#widen);
  #outdated = notice("lab-picture-outdated");

  constructor() {
    stage.prepend(this.bar, this.handout, this.#outdated.root);
    this.closePicture();
  }

  /** Say that the picture shows old code and offer the button `remedy`, or else remove that notice. */
  setOutdated(remedy) {
    if (remedy) this.#outdated.show("Your file has changed, but this is its old code.", remedy);
    else this.#outdated.hide();
  }

  get hasPicture() {
    return !this.#tabs.picture.hidden;
  }

  openPicture(title) {
    this.#tabs.picture.textContent = title;
    this.#tabs.picture.hidden = false;
    this.#show("picture");
    stage.scrollIntoView({ block: "nearest" });
    surface.focus({ preventScroll: true });
  }

  closePicture() {
    this.#tabs.picture.hidden = true;
    this.#outdated.hide();
    this.#show("handout");
  }

  #show(name) {
    document.body.dataset.labPane = name;
    for (const [each, tab] of Object.entries(this.#tabs)) tab.ariaPressed = each === name;
    if (name === "handout") this.#setWide(false);
  }

  #setWide(isWide) {
    document.body.toggleAttribute("data-lab-wide", isWide);
    this.#widen.textContent = isWide ? "Show the editor" : "Hide the editor";
  }
}

/** Return a function that starts watching. Call it before the student's code runs in the picture's worker. */
export function watchForHang(editor, savedFile) {
  const alert = notice("lab-hang-notice");
  let timer;
  let silentSeconds = 0;
  document.body.append(alert.root);

  // The history entry carries the text across the reload, even if the browser's storage is blocked.
  function restartPython() {
    history.replaceState({ lab: { text: editor.text, savedText: savedFile.text } }, "", "#lab");
    savedFile.allowLeaving();
    location.reload();
  }

  function tick() {
    if (silentSeconds++ === 0) send({ kind: "lab_ping" }); // Any batch is answered by "idle".
    if (silentSeconds < HANG_SECONDS) return;
    alert.show(
      "Python is not responding. Your code may be in an endless loop in the playground. Restarting keeps your file.",
      button("Restart Python", restartPython, { class: "button primary" }),
    );
  }

  on("idle", () => {
    silentSeconds = 0;
    alert.hide();
  });
  return () => void (timer ??= setInterval(tick, 1000));
}
