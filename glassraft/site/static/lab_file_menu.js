// The File menu: downloading the student's file, replacing it by another, and running a saved script with it.

import { element, saveFile } from "./elements.js";
import { button, notice } from "./lab_controls.js";
import { chooseRunFiles, openRun } from "./run_files.js";

const MAX_FILE_BYTES = 500_000;

export const download = (text) => saveFile("my_raft.py", new Blob([text], { type: "text/x-python" }));

/** Return whether a file is meant for the editor. A saved script and a student's code can both end in ".txt". */
async function isPython(file) {
  if (/\.py$/i.test(file.name)) return true;
  const text = await file.slice(0, MAX_FILE_BYTES).text().catch(() => "");
  return /^class \w+[(:]/m.test(text);
}

/** Return the menu and its notice. `materials` is a promise of the skeleton and of the solutions, if any. */
export function createFileMenu(editor, materials) {
  const problem = notice("lab-file-notice");
  const input = element("input", { type: "file", accept: ".py,.txt", hidden: "" });
  const summary = element("summary", { class: "button" }, "File");
  const item = (label, action) =>
    button(label, () => {
      menu.open = false;
      summary.focus();
      action();
    });
  const items = element(
    "div",
    {},
    item("Download my_raft.py", () => download(editor.text)),
    item("Open a file…", () => input.click()),
    item("Run a saved script…", chooseRunFiles),
    item("Reset to the skeleton…", async () => replace("the skeleton", (await materials).skeleton)),
  );
  materials.then(({ solutions }) => {
    for (const [name, text] of Object.entries(solutions)) {
      items.append(item(`Load ${name}…`, () => replace(name, text)));
    }
  });
  const menu = element("details", { id: "lab-file-menu" }, summary, items, input);

  function replace(name, text) {
    problem.hide();
    const choice = (label, action, attributes) => button(label, () => (dialog.close(), action?.()), attributes);
    const dialog = element(
      "dialog",
      { id: "lab-confirmation", "aria-labelledby": "lab-question" },
      element("h2", { id: "lab-question" }, `Replace your file with ${name}?`),
      element("p", {}, "This browser keeps only one version. Download yours first if you want to keep it."),
      element(
        "div",
        { class: "lab-row" },
        button("Download mine", () => download(editor.text)),
        choice("Cancel", null, { autofocus: "" }),
        choice("Replace", () => editor.replace(text), { class: "button primary" }),
      ),
    );
    dialog.addEventListener("close", () => dialog.remove());
    document.body.append(dialog);
    dialog.showModal();
  }

  async function open(files) {
    const [file] = files;
    if (!(await isPython(file))) return openRun(files);
    const refuse = (reason) => problem.show(`${file.name} was not opened: ${reason}`, button("Close", problem.hide));
    if (file.size > MAX_FILE_BYTES) return refuse(`it is larger than ${MAX_FILE_BYTES / 1000} kB. Choose another.`);
    let text;
    try {
      text = new TextDecoder("utf-8", { fatal: true }).decode(await file.arrayBuffer());
    } catch (error) {
      if (!(error instanceof TypeError)) return refuse("it cannot be read.");
    }
    if (text === undefined || text.includes("\0")) return refuse("it is not UTF-8 text. Save it with that encoding.");
    replace(file.name, text);
  }

  input.addEventListener("change", () => {
    if (input.files.length) open([...input.files]);
    input.value = ""; // Otherwise choosing the same file again would not be a change.
  });
  const openDroppedFile = (event) => {
    const { files } = event.dataTransfer;
    if (!files.length || document.body.dataset.view !== "lab") return;
    event.preventDefault();
    event.stopPropagation(); // The editor would insert its text, and run_files.js would look for a run.
    open([...files]);
  };
  addEventListener("drop", openDroppedFile, { capture: true });
  menu.addEventListener("keydown", ({ key }) => {
    if (key !== "Escape") return;
    menu.open = false;
    summary.focus();
  });
  for (const type of ["pointerdown", "focusin"]) {
    document.addEventListener(type, ({ target }) => (menu.open &&= menu.contains(target)));
  }
  return { menu, notice: problem.root };
}
