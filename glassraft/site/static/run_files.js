// Passes a recorded run or a script, chosen with a button or dropped on the page, to site/app/opened_files.py.

import { send } from "./bridge.js";
import { element } from "./elements.js";

// Python rejects a larger run, so it is not read.
const MAX_BYTES = 30_000_000;

function readBase64(file) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(file.size ? reader.result.slice(reader.result.lastIndexOf(",") + 1) : "");
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });
}

export async function openRun(files) {
  if (!files.length) return;
  const names = files.map((file) => file.name);
  if (files.reduce((sum, file) => sum + file.size, 0) > MAX_BYTES) return send({ kind: "run_files", names, problem: "size" });
  try {
    send({ kind: "run_files", names, contents: await Promise.all(files.map(readBase64)) });
  } catch {
    send({ kind: "run_files", names, problem: "unreadable" });
  }
}

const input = element("input", { id: "run-files", type: "file", multiple: true, hidden: true });
input.addEventListener("change", () => openRun([...input.files]).then(() => (input.value = "")));
export const chooseRunFiles = () => input.click();
const button = element("button.button", { id: "open-run", onclick: chooseRunFiles }, "Open a run…");
button.title = "Show a packed run, the event files of a run, or a saved script. They stay on this computer.";
document.getElementById("tools").append(button, input);

// The lab takes dropped files before they get here, and passes on those that are not Python.
const hasFiles = (event) => event.dataTransfer.types.includes("Files");

addEventListener("dragover", (event) => hasFiles(event) && event.preventDefault());
addEventListener("drop", (event) => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  openRun([...event.dataTransfer.files]);
});
