// The client's browser build, with a transport over WebSockets.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { projectRoot } from '../lib/servers.mjs';
import { openPage } from './browser.mjs';
import { browser, ensemble, serverId, stored, zk } from './fixture.mjs';
import { relayTo } from './websocket-proxy.mjs';

/** Runs in the page. */
async function useClient() {
  const { connectClient, digestAcl, Mutex, WatchQueue } = await import('/client.js');
  const dial = ({ host, port }, open, failed) => {
    const socket = new WebSocket(`ws://${host}:${port}`);
    socket.binaryType = 'arraybuffer';
    socket.onclose = () => failed(new Error('the WebSocket did not open'));
    socket.onopen = () => {
      const handler = open({
        remoteAddress: host,
        remotePort: port,
        write(bytes) {
          socket.send(bytes);
          return true;
        },
        pause() {},
        resume() {},
        end: () => socket.close(),
        destroy: () => socket.close(),
      });
      socket.onmessage = ({ data }) => handler.onData(new Uint8Array(data));
      socket.onclose = () => handler.onClose();
    };
    return () => {
      socket.onclose = null;
      socket.close();
    };
  };
  const timer = (start, cancel) => (ms, task) => cancel.bind(window, start(task, ms));
  const clock = {
    wallMs: () => Date.now(),
    monotonicMs: () => performance.now(),
    afterTurn: (task) => setTimeout(task),
    every: timer(setInterval, clearInterval),
    after: timer(setTimeout, clearTimeout),
  };
  const world = { network: { connect: dial }, clock, diagnostics: null, seed: 1 };
  const options = { sessionTimeoutMs: 40_000, auth: [{ scheme: 'digest', auth: 'zoë:secret' }] };
  const client = await connectClient(location.host, options, world);
  await client.createRecursive('/browser/own', 'grüße', {
    acl: digestAcl({ user: 'zoë', password: 'secret' }),
  });
  const events = new WatchQueue();
  await client.exists('/from-browser', { watch: events });
  const held = await new Mutex(client, '/browser/lock').acquire();
  await client.create('/from-browser', 'x'.repeat(200_000));
  await held.release();
  const result = {
    event: (await events.next()).type,
    own: (await client.getData('/browser/own', { as: 'string' })).data,
    size: (await client.getData('/from-browser')).data.length,
  };
  await client.deleteRecursive('/browser');
  await client.close();
  return result;
}

export function browserClientTests() {
  test("the client's browser build reads, writes, watches and locks over a WebSocket", async (t) => {
    const site = createServer(({ url }, response) => {
      const isScript = url === '/client.js';
      response.setHeader('Content-Type', isScript ? 'text/javascript' : 'text/html');
      response.end(isScript ? readFileSync(`${projectRoot}/dist/client-browser.js`) : '');
    });
    site.on('upgrade', relayTo(ensemble.port(serverId)));
    await once(site.listen(0, '127.0.0.1'), 'listening');
    t.after(() => site.close());
    const { page, problems } = await openPage(browser, `http://127.0.0.1:${site.address().port}/`);
    t.after(() => page.close());
    const result = await page.evaluate(useClient);
    assert.deepEqual(result, { event: 'created', own: 'grüße', size: 200_000 });
    assert.deepEqual(problems, []);
    await zk.sync();
    assert.equal(String(await stored('/from-browser')), 'x'.repeat(200_000));
    await zk.delete('/from-browser');
  });
}
