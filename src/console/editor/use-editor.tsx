import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Button, Failure } from '../ui/parts.tsx';
import type { CodeEditor } from './code-editor.ts';
import { guessLanguage, LANGUAGES, type Language, languageOfName } from './language.ts';

interface Options {
  /** Its extension suggests the language. */
  path: string;
  initial: string;
  isHex?: boolean;
  autofocus?: boolean;
  /** The text to show differences from. */
  original?: string | null;
}

export interface Editor {
  field: VNode;
  isChanged: boolean;
  /** Throws if the text is invalid in the chosen language. */
  read(): string;
}

const NOT_LOADED = 'The editor could not be loaded. Reload the page.';

export function useEditor({ path, initial, isHex, autofocus, original = null }: Options): Editor {
  const host = useRef<HTMLDivElement>(null);
  const [editor, setEditor] = useState<CodeEditor | null>(null);
  const [failure, setFailure] = useState<Error | null>(null);
  const [text, setText] = useState(initial);
  const [problem, setProblem] = useState<string | null>(null);
  const [chosen, setChosen] = useState<Language | null>(null);
  const label = isHex ? 'Data (hex)' : 'Data (UTF-8)';
  // Existing data keeps its language, so that a typo in the first line is reported as one.
  const language = isHex ? 'Plain text' : (chosen ?? guessLanguage(path, initial || text));
  useEffect(() => {
    import('./code-editor.ts').then(
      ({ CodeEditor }) => {
        const options = { label, text: initial, onChange: setText, onChecked: setProblem };
        if (host.current !== null) setEditor(new CodeEditor(host.current, options));
      },
      () => setFailure(new Error(NOT_LOADED)),
    );
  }, []);
  useEffect(() => {
    if (autofocus) editor?.focus();
    return () => editor?.destroy();
  }, [editor]);
  useEffect(() => editor?.setLanguage(language), [editor, language]);
  useEffect(() => editor?.compareWith(original), [editor, original]);
  const field = (
    <div class="editor">
      <div class="actions">
        <span>{label}</span>
        {!isHex && (
          <>
            <select
              aria-label="Language"
              value={language}
              onChange={({ currentTarget }) => setChosen(currentTarget.value as Language)}
            >
              {LANGUAGES.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
            <Button
              disabled={language === 'Plain text' || problem !== null}
              onClick={() => editor?.format()}
            >
              Format
            </Button>
          </>
        )}
      </div>
      <div class="code" ref={host} />
      <small class="bad" role="status">
        {problem}
      </small>
      <Failure error={failure} />
    </div>
  );
  const read = (): string => {
    // A guess from the content may be wrong, so it blocks only an edit that breaks valid data.
    const isKnown = chosen !== null || languageOfName(path) !== undefined;
    if (isKnown || (initial !== '' && editor?.accepts(initial))) editor?.validate();
    return editor?.text ?? initial;
  };
  return { field, isChanged: text !== initial, read };
}
