// Assembles the lab, and connects its buttons to the grader and the picture. The other end is site/app/lab.py.
//
// The student's code reaches Python only in `grade`, `replay` and `openPlayground`, which only the user starts.

import { on, send } from "./bridge.js";
import { Editor } from "./lab_editor.js";
import { element } from "./elements.js";
import { button, select } from "./lab_controls.js";
import { createFileMenu, download } from "./lab_file_menu.js";
import * as grader from "./lab_grader.js";
import { showHandout } from "./lab_handout.js";
import { Pane, watchForHang } from "./lab_picture.js";
import { Results } from "./lab_results.js";
import { SavedFile } from "./lab_storage.js";

const root = document.getElementById("lab");
const savedFile = new SavedFile();
const pane = new Pane();
const results = new Results({
  replay,
  rerun: (check) => grade({ check }),
  goToLine: (line) => editor.markLine("graded", line, { focus: true }),
});
const stages = select("Stages to grade", [["", "All stages"]]);
const nodes = select("Nodes in the playground", [3, 4, 5, 6, 7].map((count) => [count, `${count} nodes`]));
const gradeSelection = () => grade({ stage: stages.value });
const gradeButton = button("Grade", gradeSelection, { id: "lab-grade", class: "button primary" });
const stopButton = button("Stop", grader.stop, { id: "lab-stop", "aria-disabled": true });
let editor;
let startWatching;
let gradedSource;
let verdict;
let picture; // The source behind the latest replay or playground, and the button that tries the current one instead.

/** Show the lab. After a restart of Python, `rescued` has the editor's text and the text that this tab last saved. */
export async function start(rescued) {
  const materials = new Promise((resolve) => on("lab_materials", resolve));
  send({ kind: "lab_materials" });
  materials.then(({ stage_names, handout }) => {
    stages.append(...stage_names.map((name, index) => new Option(`${index + 1}. ${name}`, name)));
    pane.bar.append(showHandout(pane.handout, handout, (stage) => grade({ stage: (stages.value = stage) })));
  });

  if (rescued) savedFile.text = rescued.savedText;
  const text = rescued?.text ?? savedFile.text ?? (await materials).skeleton;
  const frame = element("div", { id: "lab-editor" });
  editor = new Editor(frame, text, onEdit, { "Mod-Enter": gradeSelection, "Mod-s": () => savedFile.save() });
  savedFile.connect(editor, () => download(editor.text));
  if (rescued) savedFile.save();
  startWatching = watchForHang(editor, savedFile);

  const file = createFileMenu(editor, materials);
  const modifier = /Mac|iPhone|iPad/.test(navigator.platform) ? "⌘" : "Ctrl+";
  const keys = element("span", { id: "lab-keys" }, `${modifier}] and ${modifier}[ indent, ${modifier}Enter grades`);
  const group = (...controls) => element("div", { class: "lab-row" }, ...controls);
  root.dataset.ownKeys = "";
  root.append(
    element("h1", { class: "visually-hidden" }, "Lab: write your own Raft"),
    element(
      "div",
      { id: "lab-toolbar", class: "lab-row" },
      group(stages, gradeButton, stopButton),
      group(nodes, button("Playground", openPlayground)),
      file.menu,
    ),
    savedFile.notice.root,
    file.notice,
    frame,
    element("p", { id: "lab-footer" }, keys, savedFile.status),
    results.root,
  );
}

function onEdit() {
  savedFile.save();
  results.setOutdated(gradedSource !== undefined && editor.text !== gradedSource);
  compareWithPicture();
}

function compareWithPicture() {
  pane.setOutdated(pane.hasPicture && editor.text !== picture.source && picture.remedy);
}

function grade(selection) {
  if (grader.isRunning()) return;
  const hadFocus = results.root.contains(document.activeElement);
  gradedSource = editor.takeSnapshot("graded");
  editor.markLine("graded", null);
  results.clear();
  if (hadFocus) gradeButton.focus({ preventScroll: true });
  runGrader("Grading…", { kind: "grade", source: gradedSource, ...selection });
  results.root.scrollIntoView({ block: "nearest" });
}

function replay(check) {
  if (!grader.isRunning()) runGrader("Recording the run…", { kind: "record", source: gradedSource, check });
}

/** Open the playground, and run the steps of `script` in it if there is one. */
function openPlayground(script) {
  picture = { source: editor.takeSnapshot("playground"), remedy: button("Restart the playground", openPlayground) };
  results.clearOutput();
  startWatching();
  send({ kind: "lab_playground", source: picture.source, nodes: Number(nodes.value), script });
}

function runGrader(summary, request) {
  const handlers = {
    plan: (message) => results.showPlan(message),
    progress: (message) => results.showProgress(message),
    stage: (message) => results.showStage(message),
    verdict(message) {
      verdict = message;
      results.showVerdict(verdict);
      editor.markLine("graded", verdict.failure?.line);
    },
    recording({ files }) {
      results.setSummary(verdict.summary, "failed");
      picture = { source: request.source, remedy: button("Rerun this check", () => grade({ check: request.check })) };
      send({ kind: "lab_replay", files, check: request.check });
    },
    stopped: () => results.setSummary("Stopped.", "stopped"),
    failure: (message) => results.setSummary(`The grader could not run. ${message.summary}`, "stopped"),
  };
  results.setSummary(summary, "running");
  grader.run(request, (message) => {
    handlers[message.kind]?.(message);
    updateButtons();
  });
  updateButtons();
}

function updateButtons() {
  gradeButton.ariaDisabled = grader.isRunning();
  stopButton.ariaDisabled = !grader.isRunning();
}

on("lab_script", ({ script }) => openPlayground(script));
on("lab_opened", ({ title }) => {
  pane.openPicture(title);
  compareWithPicture();
});
on("lab_closed", () => pane.closePicture());
on("lab_output", ({ text }) => results.addOutput(text));
on("lab_line", ({ line }) => editor.markLine("playground", line));
