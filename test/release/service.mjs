// What a running ensemble offers to scripts and monitoring, as rows like those of surface.mjs.
import { fourLetterWord, freePort } from '../lib/servers.mjs';
import { eventually, waitFor } from '../lib/waiting.mjs';
import { quoll, schemaRows } from './surface.mjs';

const PAGES = ['/', '/livez', '/readyz', '/metrics', '/commands', '/api/v1/openapi.json'];
/** These commands report tables whose keys are data. */
const KEYED_BY_DATA = /^(dump|environment|monitor|system_properties|voting_view|watches.*)$/;

/** A row for each field of a JSON value. The items of an array share their rows. */
function fieldRows(name, value) {
  if (Array.isArray(value)) return value.flatMap((item) => fieldRows(`${name}[]`, item));
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([key, field]) => [
    [`${name}.${key}`, {}],
    ...fieldRows(`${name}.${key}`, field),
  ]);
}

function operationRows(name, { parameters, requestBody, responses }) {
  const bodyRows = (part, body) =>
    Object.values(body?.content ?? {}).flatMap(({ schema }) => schemaRows(part, schema));
  return [
    [name, { statuses: Object.keys(responses) }],
    ...parameters.flatMap(({ name: key, required, schema }) => [
      [`${name} ?${key} required`, { min: Number(required) }],
      // Releases up to 0.6.0 call every parameter a string, which it is in a URL.
      ...schemaRows(`${name} ?${key}`, { ...schema, type: [...new Set(['string', schema.type])] }),
    ]),
    ...bodyRows(`${name} request`, requestBody),
    ...Object.entries(responses).flatMap(([status, body]) => bodyRows(`${name} ${status}`, body)),
  ];
}

async function routesOf(url) {
  const rows = [];
  for (const path of PAGES) {
    const response = await fetch(url + path);
    await response.arrayBuffer();
    rows.push([`route GET ${path}`, { status: response.status }]);
  }
  const { servers, paths } = await (await fetch(`${url}/api/v1/openapi.json`)).json();
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, operation] of Object.entries(methods)) {
      const name = `route ${method.toUpperCase()} ${servers[0].url}${path}`;
      rows.push(...operationRows(name, operation));
    }
  }
  return rows;
}

async function adminCommandsOf(url) {
  const rows = [];
  const list = await (await fetch(`${url}/commands`)).text();
  for (const [, name] of list.matchAll(/>(\w+)<\/a>/g)) {
    const response = await fetch(`${url}/commands/${name}`);
    const body = await response.json();
    const fields = KEYED_BY_DATA.test(name) ? [] : Object.keys(body);
    rows.push([`admin ${name}`, { status: response.status, fields }]);
  }
  return rows;
}

async function metricsOf({ port, url }) {
  const mode = /^Mode: (.*)$/m.exec(await fourLetterWord(port, 'srvr'))?.[1];
  // A server has this series only during a problem. src/cli/status/surfaces.test.ts checks it.
  const text = (await (await fetch(`${url}/metrics`)).text()).replace(
    /^.*\bquoll_reason\b.*/gm,
    '',
  );
  const mntr = await fourLetterWord(port, 'mntr');
  const rowsOf = (source, pattern, toRow) => [...source.matchAll(pattern)].map(toRow);
  return [
    ...rowsOf(text, /^# TYPE (\w+) (\w+)/gm, ([, name, type]) => [`metric ${name}`, { type }]),
    ...rowsOf(text, /^(\w+)\{(.*)\}/gm, ([, name, labels]) => [
      `labels ${name}`,
      { labels: labels.match(/\w+(?==")/g) },
    ]),
    ...rowsOf(mntr, /^\w+/gm, ([name]) => [`mntr ${mode} ${name.replace(/_\d+_/, '_N_')}`, {}]),
  ];
}

async function commandsOf(build, [{ port }, voter]) {
  const run = (command, ...args) => quoll(build, command, '--server', `127.0.0.1:${port}`, ...args);
  const fieldsOf = async (command, ...args) => {
    // During an election, a command that needs a session prints nothing.
    const print = async () => (await run(command, '--json', ...args)).stdout;
    return fieldRows(`json ${command}`, JSON.parse(await eventually(command, print, 120_000)));
  };
  const { stdout, stderr } = await run('shell', 'help');
  const rows = [
    ...[...(stdout + stderr).matchAll(/^[\t ]+(\w+)/gm)].map(([, name]) => [`shell ${name}`, {}]),
    ...(await fieldsOf('members')),
    ...(await fieldsOf('stat', '/log')),
  ];
  // Without a voter, the status has findings.
  await voter.stop(0);
  return [...rows, ...(await fieldsOf('status'))];
}

/**
 * Starts `deployment` and asks its servers. Some rows appear only once gossip has found every
 * member, so this asks again until it has the `expected` names, or for 20 s.
 */
export async function serviceOf(build, deployment, expected) {
  const settings = { 'admin.serverAddress': '127.0.0.1', 'admin.enableServer': true };
  const httpPorts = await Promise.all(deployment.names.map(freePort));
  const machines = await deployment.configure((index) => ({
    ...settings,
    'admin.serverPort': httpPorts[index],
  }));
  const servers = await deployment.launch('quoll', machines);
  const urls = httpPorts.map((port) => `http://127.0.0.1:${port}`);
  const table = Object.fromEntries(await routesOf(urls[0]));
  const ask = async () => {
    for (const [index, { port }] of servers.entries()) {
      Object.assign(table, Object.fromEntries(await metricsOf({ port, url: urls[index] })));
    }
    // The role of a configured observer is the same in every run.
    Object.assign(
      table,
      Object.fromEntries(await adminCommandsOf(urls[deployment.names.indexOf('observer-4')])),
    );
    return expected?.every((name) => name in table || /^(json|shell) /.test(name));
  };
  await waitFor(ask, 20_000, 500);
  return { ...table, ...Object.fromEntries(await commandsOf(build, servers)) };
}
