// The entry of the editor's chunk, which the console loads when an editor first opens.
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import {
  bracketMatching,
  indentOnInput,
  StreamLanguage,
  type StreamParser,
} from '@codemirror/language';
import { json } from '@codemirror/legacy-modes/mode/javascript';
import { properties } from '@codemirror/legacy-modes/mode/properties';
import { xml } from '@codemirror/legacy-modes/mode/xml';
import { yaml } from '@codemirror/legacy-modes/mode/yaml';
import { linter, lintGutter } from '@codemirror/lint';
import { unifiedMergeView } from '@codemirror/merge';
import { searchKeymap } from '@codemirror/search';
import { Compartment, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import type { Language } from './language.ts';
import { findProblem, formatText, type Problem } from './syntax.ts';
import { THEME } from './theme.ts';

const MODES: Partial<Record<Language, StreamParser<unknown>>> = {
  JSON: json,
  YAML: yaml,
  XML: xml,
  Properties: properties,
};
const LINT_DELAY_MS = 300;

export interface EditorOptions {
  label: string;
  text: string;
  onChange: (text: string) => void;
  /** Called after each pause in typing. */
  onChecked: (problem: string | null) => void;
}

export class CodeEditor {
  private readonly view: EditorView;
  private readonly syntax = new Compartment();
  private readonly comparison = new Compartment();
  private readonly onChecked: EditorOptions['onChecked'];
  private language: Language = 'Plain text';

  constructor(host: HTMLElement, { label, text, onChange, onChecked }: EditorOptions) {
    this.onChecked = onChecked;
    this.view = new EditorView({
      // CodeMirror styles a shadow root without the inline <style> that the page's policy forbids.
      parent: host.attachShadow({ mode: 'open' }),
      doc: text,
      extensions: [
        THEME,
        lineNumbers(),
        lintGutter(),
        highlightSpecialChars(),
        history(),
        indentOnInput(),
        bracketMatching(),
        keymap.of([...searchKeymap, ...defaultKeymap, ...historyKeymap]),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': label }),
        EditorView.updateListener.of(({ docChanged }) => docChanged && onChange(this.text)),
        this.syntax.of([]),
        this.comparison.of([]),
      ],
    });
  }

  get text(): string {
    return this.view.state.doc.toString();
  }

  setLanguage(language: Language): void {
    this.language = language;
    const mode = MODES[language];
    const lint = linter(
      ({ state }) => {
        const problem = findProblem(language, this.text);
        this.onChecked(problem && this.describe(problem));
        if (problem === null) return [];
        const from = Math.min(problem.at, state.doc.length);
        return [{ from, to: from, severity: 'error', message: problem.message }];
      },
      { delay: LINT_DELAY_MS },
    );
    this.configure(this.syntax, [mode ? StreamLanguage.define(mode) : [], lint]);
  }

  /** Marks how the text differs from `original`, with a button to revert each difference. */
  compareWith(original: string | null): void {
    const mergeControls = (
      type: 'accept' | 'reject',
      action: (event: MouseEvent) => void,
    ): HTMLElement => {
      const textContent = type === 'accept' ? 'Keep mine' : 'Take theirs';
      return Object.assign(document.createElement('button'), {
        type: 'button',
        name: type,
        textContent,
        onclick: (event: MouseEvent) => {
          action(event);
          // The action removes the button, which had the focus.
          this.focus();
        },
      });
    };
    // A field that survives a reconfiguration would keep the previous original.
    this.configure(this.comparison, []);
    if (original !== null)
      this.configure(this.comparison, unifiedMergeView({ original, mergeControls }));
  }

  accepts(text: string): boolean {
    return findProblem(this.language, text) === null;
  }

  /** Throws if the text is invalid, and moves the cursor to the problem. */
  validate(): void {
    const problem = findProblem(this.language, this.text);
    if (problem === null) return;
    const anchor = Math.min(problem.at, this.view.state.doc.length);
    this.view.dispatch({ selection: { anchor }, scrollIntoView: true });
    throw new Error(
      `The data is not valid ${this.language}. Correct it, or choose Plain text to save it as it is.`,
    );
  }

  format(): void {
    if (!this.accepts(this.text)) return;
    const insert = formatText(this.language, this.text);
    if (insert === this.text) return;
    this.view.dispatch({ changes: { from: 0, to: this.view.state.doc.length, insert } });
  }

  focus(): void {
    this.view.focus();
  }

  destroy(): void {
    this.view.destroy();
  }

  private describe({ at, message }: Problem): string {
    const { doc } = this.view.state;
    const line = doc.lineAt(Math.min(at, doc.length));
    return `Line ${line.number}, column ${at - line.from + 1}: ${message}`;
  }

  private configure(compartment: Compartment, extension: Extension): void {
    this.view.dispatch({ effects: compartment.reconfigure(extension) });
  }
}
