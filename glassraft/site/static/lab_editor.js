// The code editor. Tab is not bound, so it moves the focus as it does everywhere else.

import * as cm from "./vendor/codemirror.js";

const { tags } = cm;

const colours = cm.HighlightStyle.define([
  { tag: [tags.keyword, tags.bool, tags.null], class: "lab-keyword" },
  { tag: [tags.string, tags.escape], class: "lab-string" },
  { tag: tags.number, class: "lab-number" },
  { tag: tags.comment, class: "lab-comment" },
  { tag: [tags.function(tags.definition(tags.variableName)), tags.definition(tags.className)], class: "lab-name" },
]);

const setFailingLine = cm.StateEffect.define();
const failingLineStyle = cm.Decoration.line({ class: "lab-failing-line" });

/** The position of the marked line, or null. It follows the line while the text is edited, until it is deleted. */
const failingLine = cm.StateField.define({
  create: () => null,
  update(position, { changes, effects }) {
    const effect = effects.find((each) => each.is(setFailingLine));
    if (effect) return effect.value;
    if (position === null || changes.touchesRange(position) === "cover") return null;
    return changes.mapPos(position, 1);
  },
});

const failingLineDecoration = cm.EditorView.decorations.compute([failingLine, "doc"], (state) => {
  const position = state.field(failingLine);
  return cm.Decoration.set(position === null ? [] : [failingLineStyle.range(state.doc.lineAt(position).from)]);
});

/** A file keeps the indentation of its first method, because Python rejects a mixture of tabs and spaces. */
const indentUnit = cm.indentUnit.compute(["doc"], ({ doc }) =>
  /^([ \t])[ \t]*def /m.exec(doc.toString())?.[1] === "\t" ? "\t" : "    ",
);

export class Editor {
  #view;
  #snapshots = new Map();

  /** `shortcuts` maps keys, such as "Mod-Enter", to functions. */
  constructor(parent, text, onChange, shortcuts) {
    const keys = Object.entries(shortcuts).map(([key, action]) => ({ key, run: () => (action(), true) }));
    const extensions = [
      cm.python(),
      cm.syntaxHighlighting(colours),
      indentUnit,
      cm.indentOnInput(),
      cm.bracketMatching(),
      cm.history(),
      cm.lineNumbers(),
      cm.EditorView.lineWrapping,
      cm.highlightActiveLineGutter(),
      cm.highlightSpecialChars(),
      cm.keymap.of([...keys, ...cm.defaultKeymap, ...cm.historyKeymap, ...cm.searchKeymap]),
      failingLine,
      failingLineDecoration,
      cm.EditorView.contentAttributes.of({ "aria-label": "my_raft.py", "aria-describedby": "lab-keys", tabindex: 0 }),
      cm.EditorView.updateListener.of(({ docChanged, changes }) => {
        if (!docChanged) return;
        for (const snapshot of this.#snapshots.values()) snapshot.changes = snapshot.changes.composeDesc(changes.desc);
        onChange();
      }),
    ];
    // The skeleton's docstring alone fills a laptop's screen, so the editor opens at the first class.
    const doc = cm.Text.of(text.split(/\r\n?|\n/));
    const anchor = Math.max(0, doc.toString().search(/^class /m));
    const scrollTo = cm.EditorView.scrollIntoView(anchor, { y: "start" });
    this.#view = new cm.EditorView({ parent, doc, selection: { anchor }, extensions, scrollTo });
  }

  get text() {
    return this.#view.state.doc.toString();
  }

  /** Replace the whole text, as one step that can be undone. */
  replace(text) {
    this.#view.dispatch({
      changes: { from: 0, to: this.#view.state.doc.length, insert: text },
      selection: { anchor: 0 },
      effects: setFailingLine.of(null),
      annotations: cm.isolateHistory.of("full"),
      scrollIntoView: true,
    });
  }

  /** Return the text, and remember it, so that its lines can still be found after further edits. */
  takeSnapshot() {
    const { state } = this.#view;
    this.#snapshots.set(this.text, { doc: state.doc, changes: state.changes().desc });
    return this.text;
  }

  /** Mark a line of a snapshot's text and scroll to it. If there is no such line any more, remove the mark. */
  markLine(text, number, { focus = false } = {}) {
    const position = this.#findLine(this.#snapshots.get(text), number);
    this.#view.dispatch({ effects: setFailingLine.of(position) });
    if (position === null) return;
    this.#view.dispatch({
      effects: cm.EditorView.scrollIntoView(position, { y: "center", x: "nearest", xMargin: 200 }),
      selection: focus ? { anchor: position } : undefined,
    });
    if (focus) this.#view.focus();
  }

  #findLine(snapshot, number) {
    if (!snapshot || !number) return null;
    const line = snapshot.doc.line(Math.min(number, snapshot.doc.lines));
    if (snapshot.changes.touchesRange(line.from, line.to) === "cover") return null;
    return snapshot.changes.mapPos(line.from + line.text.search(/\S|$/), 1);
  }
}
