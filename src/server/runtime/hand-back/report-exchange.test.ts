import { expect, it } from 'vitest';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { asJson, takeJson } from '../../cluster/transport/questions.ts';
import { isRequest } from './messages.ts';
import { reportOf } from './protocol.ts';
import { ReportExchange } from './report-exchange.ts';

const run = {
  id: 'a'.repeat(32),
  configurationId: 1,
  participants: [1, 2],
  down: [3],
  dropPolicy: false,
};
const at = (serverId, step) => ({ ...reportOf(serverId, step), data: 'same' });

function readerOf(encode) {
  const writer = new Writer();
  encode(writer);
  return new Reader(writer.written());
}

function start() {
  const peers = [{ serverId: 2, addresses: [] }];
  const record = { run, ensemble: '', identity: '', peers, patienceMs: 1, own: at(1, 'committed') };
  const exchange = new ReportExchange(record, new SimClock(), () => {});
  let respond = null;
  exchange.start({ answer: (_, given) => (respond = given) } as never);
  const ask = (serverId, message) =>
    takeJson(readerOf(respond(readerOf(asJson(message)), { serverId })));
  return { exchange, ask };
}

it.each([
  ['without the id of the run', 2, 'b'.repeat(32)],
  ['that is no participant', 3, run.id],
])('neither believes nor tells a caller %s', (_, from, runId) => {
  const { exchange, ask } = start();
  const message = { runId, reports: [reportOf(2, 'abandoned')], isCancelled: true };
  expect(ask(from, message)).toMatchObject({ runId, reports: [] });
  expect([exchange.others, exchange.isCancelled]).toEqual([[null], false]);
});

it("keeps each participant's latest step, and ignores the peers' reports of its own step", () => {
  const { exchange, ask } = start();
  ask(2, { runId: run.id, reports: [at(2, 'committed'), reportOf(1, 'abandoned')] });
  ask(2, { runId: run.id, reports: [at(2, 'exported')] });
  expect(exchange.reports).toEqual([at(1, 'committed'), at(2, 'committed')]);
});

it('rejects a report without data, and a run whose id could be a path', () => {
  const message = { runId: run.id, reports: [reportOf(2, 'exported')] };
  expect(() => start().ask(2, message)).toThrow(DecodeError);
  expect([run.id, '../x'].map((id) => isRequest({ ask: 'stop', run: { ...run, id } }))).toEqual([
    true,
    false,
  ]);
});
