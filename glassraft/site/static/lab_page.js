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
  goToLine: (line) => editor.markLine(gradedSource, line, { focus: true }),
});
const stages = select("Stages to grade", [["", "All stages"]]);
const nodes = select("Nodes in the playground", [3, 4, 5, 6, 7].map((count) => [count, `${count} nodes`]));
const gradeSelection = () => grade({ stage: stages.value });
const gradeButton = button("Grade", gradeSelection, { id: "lab-grade", class: "button primary" });
const stopButton = button("Stop", grader.stop, { id: "lab-stop", "aria-disabled": true });
const playgroundButton = button("Playground", () => openPlayground({ keeps_moves: canContinuePlayground() }));
let editor;
let startWatching;
let gradedSource;
let verdict;
let picture; // The source behind the latest replay or playground, and the check of a replay.
let playgroundNodes; // The choice of nodes when the latest playground started.

/** Show the lab. After a restart of Python, `rescued` has the editor's text and the text that this tab last saved. */
export async function start(rescued) {
  const materials = new Promise((resolve) => on("lab_materials", resolve));
  send({ kind: "lab_materials" });
  const version = element("span", {});
  materials.then(({ stage_names, handout, python }) => {
    version.textContent = `Python ${python}`;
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
      group(nodes, playgroundButton),
      file.menu,
    ),
    savedFile.notice.root,
    file.notice,
    frame,
    element("p", { id: "lab-footer" }, version, keys, savedFile.status),
    results.root,
  );
}

function onEdit() {
  savedFile.save();
  results.setOutdated(gradedSource !== undefined && editor.text !== gradedSource);
  compareWithPicture();
}

function compareWithPicture() {
  if (!pane.hasPicture || editor.text === picture.source) pane.setOutdated(null);
  else if (picture.check) pane.setOutdated(button("Rerun this check", () => grade({ check: picture.check })));
  else pane.setOutdated(button("Restart the playground", () => openPlayground({ keeps_moves: true })));
}

function grade(selection) {
  if (grader.isRunning()) return;
  const hadFocus = results.root.contains(document.activeElement);
  gradedSource = editor.takeSnapshot();
  editor.markLine(gradedSource, null);
  results.clear();
  if (hadFocus) gradeButton.focus({ preventScroll: true });
  runGrader("Grading…", { kind: "grade", source: gradedSource, ...selection });
  results.root.scrollIntoView({ block: "nearest" });
}

function replay(check) {
  if (!grader.isRunning()) runGrader("Recording the run…", { kind: "record", source: gradedSource, check });
}

/** Return whether the toolbar's button leads back to the moves of a playground that a replay has replaced. */
function canContinuePlayground() {
  return nodes.value === playgroundNodes && !isPlaygroundShown();
}

function isPlaygroundShown() {
  return pane.hasPicture && !picture.check;
}

/** Run the editor's text in the playground. `start` may have a `script`, or `keeps_moves` to repeat the last moves. */
function openPlayground(start) {
  startWatching();
  send({ kind: "lab_playground", source: editor.takeSnapshot(), nodes: Number(nodes.value), ...start });
}

/** Close the replay if its check has now passed, and record it again if a rerun has failed on other code. */
function updateReplay(request, startedChecks) {
  if (!startedChecks.has(picture?.check)) return;
  const { failure } = verdict;
  const isOutdated = pane.hasPicture && request.source !== picture.source;
  if (failure?.check !== picture.check) send({ kind: "lab_close_replay" });
  else if (request.check && failure.can_replay && isOutdated) replay(request.check);
}

function runGrader(summary, request) {
  const startedChecks = new Set();
  const handlers = {
    plan: (message) => results.showPlan(message),
    progress(message) {
      startedChecks.add(message.check);
      results.showProgress(message);
    },
    stage: (message) => results.showStage(message),
    verdict(message) {
      verdict = message;
      results.showVerdict(verdict);
      editor.markLine(gradedSource, verdict.failure?.line);
      updateReplay(request, startedChecks);
    },
    recording({ files }) {
      results.setSummary(verdict.summary, "failed");
      send({ kind: "lab_replay", files, check: request.check, source: request.source });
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
  playgroundButton.textContent = isPlaygroundShown() ? "New playground" : "Playground";
}

on("lab_script", ({ script }) => openPlayground({ script }));
on("lab_started", () => {
  playgroundNodes = nodes.value;
  results.clearOutput();
  results.scrollToOutput();
});
on("lab_refused", ({ source, line }) => {
  editor.markLine(source, line);
  results.scrollToOutput();
});
on("lab_opened", ({ title, source, check }) => {
  picture = { source, check };
  pane.openPicture(title);
  compareWithPicture();
  updateButtons();
});
on("lab_closed", () => {
  pane.closePicture();
  updateButtons();
});
on("lab_output", ({ text }) => results.addOutput(text));
on("lab_line", ({ line }) => editor.markLine(picture.source, line));
