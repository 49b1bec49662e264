// Keeps the learner's progress in local storage, for site/app/progress.py.

import { on, send } from "./bridge.js";

const KEY = "glassraft.progress";
const MAX_LENGTH = 100_000;

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** Return the stored records, or none if the storage is blocked or its content is damaged. */
export function readRecords() {
  try {
    const text = localStorage.getItem(KEY);
    const records = text.length <= MAX_LENGTH && JSON.parse(text);
    return isObject(records) ? records : {};
  } catch {
    return {};
  }
}

function sendRecords() {
  send({ kind: "stored_progress", text: JSON.stringify(readRecords()) });
}

on("save_progress", ({ changes }) => {
  const records = readRecords(); // Another tab may have written since.
  for (const [name, fields] of Object.entries(changes)) {
    records[name] = { ...(isObject(records[name]) && records[name]), ...fields };
  }
  try {
    localStorage.setItem(KEY, JSON.stringify(records));
  } catch {
    // The storage is blocked or full. Python keeps the progress until the tab is closed.
  }
});

addEventListener("storage", (event) => event.key === KEY && sendRecords());
sendRecords();
