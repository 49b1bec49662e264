// Saves the student's file in localStorage. A version that another tab has saved is overwritten only on request.

import { element } from "./elements.js";
import { button, notice } from "./lab_controls.js";

const KEY = "glassraft.lab.my_raft.py";
// Safari deletes a site's storage after seven days of use without a visit to that site.
const SAVED = "Saved in this browser, which may delete it after a week. Download a copy.";

export class SavedFile {
  status = element("span", { id: "lab-saved" });
  notice = notice("lab-storage-notice");
  /** The stored text as this tab last read or wrote it, or null if there was none. */
  text = read();
  #editor;
  #download;
  #isUnsaved = false;

  connect(editor, download) {
    this.#editor = editor;
    this.#download = download;
    if (this.text !== null) this.#setSaved(true);
    addEventListener("storage", ({ key }) => {
      if ((key !== KEY && key !== null) || this.#reportConflict()) return;
      if (read() === editor.text) this.save();
      else if (this.text !== null) this.#setSaved(false);
    });
    addEventListener("beforeunload", this.#warnIfUnsaved);
  }

  save({ overwrite = false } = {}) {
    if (!overwrite && this.#reportConflict()) return this.#setSaved(false);
    const text = this.#editor.text;
    try {
      localStorage.setItem(KEY, text);
    } catch (error) {
      const reason = error.name === "QuotaExceededError" ? "is full" : "is blocked";
      this.notice.show(
        `Your file is not being saved, because this browser's storage ${reason}. Download it before you leave.`,
        button("Download", this.#download),
      );
      return this.#setSaved(false);
    }
    if (this.text === null) navigator.storage?.persist?.().catch(() => {}); // The browser may refuse, or ask the user.
    this.text = text;
    this.notice.hide();
    this.#setSaved(true);
  }

  /** Let the page be left without a warning, because the text is safe elsewhere. */
  allowLeaving() {
    this.#isUnsaved = false;
  }

  /** If another tab has saved a different text, let the user choose a version, and return true. */
  #reportConflict() {
    const stored = read();
    if (stored === null || stored === this.text || stored === this.#editor.text) return false;
    this.notice.show(
      "Another tab has saved a different version of your file. This tab saves nothing until you choose one.",
      button("Load the other version", () => this.#editor.replace(read() ?? stored)),
      button("Keep this version", () => this.save({ overwrite: true })),
    );
    this.status.textContent = "Not saved";
    return true;
  }

  #setSaved(isSaved) {
    this.#isUnsaved = !isSaved;
    this.status.textContent = isSaved ? SAVED : "Not saved";
  }

  #warnIfUnsaved = (event) => {
    if (this.#isUnsaved) event.preventDefault();
  };
}

function read() {
  try {
    return localStorage.getItem(KEY);
  } catch {
    return null; // The first attempt to save reports this.
  }
}
