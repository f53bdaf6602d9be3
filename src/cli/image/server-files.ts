/** Works out which files the container's command makes the server read. */
import { posix } from 'node:path';
import { CONF_DIRECTORY as BITNAMI_CONF } from './bitnami.ts';
import { isFile } from './container.ts';
import { type Draft, IMAGE_DIRECTORIES } from './draft.ts';

export interface ServerFiles {
  /** The server's `zoo.cfg`, or null if the command names none. */
  readonly configPath: string | null;
  /** Whether an option overrides a directory that this file names. */
  readonly overridesDirectory: boolean;
}

/** `words` is the server's command. Without one, a script is assumed to run zkServer.sh. */
export function serverFiles(draft: Draft, words: readonly string[]): ServerFiles {
  const [program = 'zkServer.sh', ...args] = words;
  const options = [
    ...args,
    draft.variables.get('JVMFLAGS'),
    draft.variables.get('SERVER_JVMFLAGS'),
  ];
  const path =
    posix.basename(program) === 'zkServer.sh'
      ? configOfScript(draft, args)
      : configOfServe(args.slice(args.indexOf('serve') + 1));
  const isOwn = path !== null && posix.normalize(path) === posix.normalize(draft.configPath);
  return {
    configPath: isOwn ? draft.configPath : path,
    overridesDirectory: options.some((text) => /^--data-(log-)?dir|data(Log)?Dir=/.test(text)),
  };
}

/** Follows `load_environment` and `find_config` in deploy/bin/zkServer.sh. */
function configOfScript(
  { container, directories, variables }: Draft,
  args: readonly string[],
): string {
  const hasOption = args[0] === '--config';
  const name = args[hasOption ? 3 : 1] || variables.get('ZOOCFG') || 'zoo.cfg';
  if (name.includes('/')) return name;
  const usesBitnamis =
    directories.conf === IMAGE_DIRECTORIES.conf && isFile(container, `${BITNAMI_CONF}/zoo.cfg`);
  const chosen = hasOption ? args[1] : variables.get('ZOOCFGDIR');
  return `${chosen || (usesBitnamis ? BITNAMI_CONF : directories.conf)}/${name}`;
}

/** After an option, only its name tells the file from the option's value. */
function configOfServe(args: readonly string[]): string | null {
  const [first] = args;
  if (first !== undefined && !first.startsWith('-')) return first;
  return args.find((word) => /^[^-][^=]*\.(cfg|conf|properties)$/.test(word)) ?? null;
}
