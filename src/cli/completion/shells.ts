/**
 * Each script passes the line up to the cursor to `quoll completion`, which prints `files`, or
 * `words` and one candidate per line. No script evaluates a candidate: clients choose znode names.
 */
import type { Completion } from './candidates.ts';
import { splitTyped } from './words.ts';

export type ShellName = 'bash' | 'zsh' | 'fish';

export const SCRIPTS: Readonly<Record<ShellName, string>> = {
  bash: `_quoll() {
  local kind candidate
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r candidate; do COMPREPLY+=("$candidate"); done
  } < <(quoll completion -- bash "\${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null)
  if [[ $kind == files ]]; then compopt -o default 2>/dev/null; fi
}
complete -F _quoll quoll
`,
  zsh: `#compdef quoll
_quoll() {
  local -a lines
  lines=("\${(@f)$(quoll completion -- zsh "\${(j: :)words[1,CURRENT-1]} \${(q)\${(Q)PREFIX}}" 2>/dev/null)}")
  if [[ $lines[1] == files ]]; then
    _files
  else
    shift lines
    _describe quoll lines
  fi
}
if [[ $funcstack[1] == _quoll ]]; then _quoll; else compdef _quoll quoll; fi
`,
  fish: `function __quoll_complete
    set -l lines (quoll completion -- fish (commandline -cp | string collect) 2>/dev/null)
    if test "$lines[1]" = files
        __fish_complete_path (commandline -ct)
    else
        string join -- \\n $lines[2..]
    end
end
complete -c quoll -f -a '(__quoll_complete)'
`,
};

/** `replaced` is the end of the word that bash replaces, which starts after any `:` or `=`. */
export function formatCandidates(
  shell: ShellName,
  completion: Completion,
  replaced: string,
): string {
  const { word, quote, candidates } = completion;
  if (candidates === 'files') return 'files\n';
  const keptLength = word.length - (splitTyped(quote + replaced).words.at(-1) ?? '').length;
  const lines = candidates.map(({ text, description }) => {
    if (shell === 'bash') return bashQuoted(text.slice(keptLength), quote);
    if (shell === 'fish') return description ? `${text}\t${description}` : text;
    return text.replace(/[\\:]/g, '\\$&') + (description ? `:${description}` : '');
  });
  return `${['words', ...lines].join('\n')}\n`;
}

/** Bash inserts a candidate as it is. */
function bashQuoted(text: string, quote: string): string {
  if (quote === '') return text.replace(/[^\w%+,./:=@\u0080-\uffff-]/g, '\\$&');
  const escaped =
    quote === "'"
      ? text.replaceAll("'", "'\\''")
      : text.replace(/["$`\\]/g, '\\$&').replaceAll('!', '"\\!"');
  // Readline closes the quote itself, unless the candidate ends with that character.
  return escaped.endsWith(quote) ? escaped + quote : escaped;
}
