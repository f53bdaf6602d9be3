// The completion scripts in bash, zsh and fish.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoll } from './commands.mjs';
import { completingQuoll, openTerminal } from './tmux.mjs';

const SHELLS = [
  [['bash', '--norc', '--noprofile'], 'source <(quoll completion bash)'],
  [['zsh', '-f'], 'autoload -U compinit; compinit -u -D; source <(quoll completion zsh)'],
  [['fish', '--no-config'], 'set fish_autosuggestion_enabled 0; quoll completion fish | source'],
];

export async function checkCompletion({ address }, directory) {
  const home = join(directory, 'home');
  mkdirSync(home);
  const launcher = `#!/bin/sh\nexec '${completingQuoll.join("' '")}' "$@"\n`;
  writeFileSync(join(home, 'quoll'), launcher, { mode: 0o755 });
  writeFileSync(join(home, 'release.txn'), '');
  const znodes = 'create /tab\ncreate "/tab/odd $(name):1;*!" found-it\ncreate /tab/other far-away';
  await quoll(address, 'shell', znodes);
  const env = { HOME: home, PATH: `${home}:${process.env.PATH}`, QUOLL_SERVER: address };
  for (const [words, setup] of SHELLS) {
    const socket = join(directory, `${words[0]}.tmux`);
    const { type, close } = await openTerminal(socket, ['-c', home, ...words], env);
    const clear = ['C-e', 'C-u', 'C-l'];
    try {
      await type([`${setup}; echo re''ady`, 'Enter'], /\nready\n/);
      await type(['quoll du --dep', 'Tab'], /du --depth$/);
      await type([...clear, 'quoll tx', 'Tab'], /quoll txn$/);
      await type(['rel', 'Tab'], /txn release\.txn$/);
      await type([...clear, 'quoll get /ta', 'Tab'], /get \/tab$/m);
      await type(['/od', 'Tab'], /name/);
      await type(['Enter'], /found-it/);
      await type([...clear, 'quoll get "/tab/od', 'Tab'], /get "\/tab\/odd /);
      await type(['Enter'], /found-it/);
      await type([...clear, `quoll dump ${address}/tab/ot`, 'Tab'], /\/tab\/other$/);
      await type(['Enter'], /far-away/);
    } finally {
      await close();
    }
  }
}
