import { html } from 'hono/html';
import { finish } from '../../../../common/io/slices.ts';
import { isLoopbackHost } from '../../../../common/protocol/server-line.ts';
import { type AccessRequirement, accessOf } from '../../../security/access.ts';
import { NOT_SERVING } from '../../four-letter/words.ts';
import type { HttpCall } from '../call.ts';
import { HttpError } from '../errors.ts';
import { checkHost, checkOrigin, principalOf } from '../guards.ts';
import { send } from '../send.ts';
import { type JsonFields, jacksonBytes } from './json.ts';
import type { Command } from './table.ts';

export function listCommands(commands: readonly Command[], { port, outgoing }: HttpCall): Response {
  const names = commands.map((command) => command.names[0]).sort();
  const links = names.map(
    (name) => html`<a href="${port.admin.commandPath}/${name}">${name}</a>\n<br/>\n`,
  );
  return send(outgoing, 'text/html; charset=utf-8', links.join(''));
}

/** As in ZooKeeper, an unknown command and a server without a leader answer 200 with an error. */
export async function runCommand(
  commands: readonly Command[],
  call: HttpCall,
  name: string,
): Promise<Response> {
  const command = commands.find(({ names }) => names.includes(name));
  if (command === undefined) return respond(call, name, { error: `Unknown command: ${name}` });
  const [primary] = command.names;
  const access = accessOf('command', primary);
  try {
    if (access !== 'open') guard(command, access, call);
    const result = await call.authorize(access, () => command.run(call));
    return result instanceof Response ? result : respond(call, primary, result);
  } catch (error) {
    if (!(error instanceof HttpError)) throw error;
    call.socket.noteError(error);
    // A backup script must not save an error as a snapshot.
    if (error.code === 'notServing' && access !== 'admin')
      return respond(call, primary, { error: NOT_SERVING });
    return respond(call, primary, { error: error.message }, error.status);
  }
}

function guard(
  command: Command,
  access: AccessRequirement,
  { port, request, socket }: HttpCall,
): void {
  const { admin, config, status } = port;
  checkOrigin(request);
  if (isLoopbackHost(admin.host)) checkHost(request, config);
  if (access === 'admin') {
    if (request.headers.has('authorization')) return;
    throw new HttpError(401, 'authFailed', 'Auth info is missing for the command');
  }
  if (admin.isExplicit) return;
  // A port that opened by default offers no command that the client port withholds.
  principalOf(request, socket.stream, port);
  const word = command.word ?? command.names.at(-1) ?? '';
  if (status.config.fourLetterWhitelist.includes(word)) return;
  throw new HttpError(
    403,
    'denied',
    `add ${word} to 4lw.commands.whitelist, or set admin.enableServer=true`,
  );
}

async function respond(
  { outgoing, port }: HttpCall,
  command: string,
  { error = null, ...fields }: JsonFields,
  status = 200,
): Promise<Response> {
  const work = jacksonBytes({ ...fields, command, error });
  const body = await (port.status.clients?.context.replica.slices.result(work) ?? finish(work));
  return send(outgoing, 'application/json', body, status);
}
