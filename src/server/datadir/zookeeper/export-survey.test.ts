import { expect, it } from 'vitest';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { survey } from './export-survey.ts';
import { TransactionLogBuilder } from './history.test-helper.ts';
import { read } from './reader.test-helper.ts';

const LONG = 'x'.repeat(600_000);
const ROOM = 65_536;

function ephemerals(history: TransactionLogBuilder, ...names: string[]) {
  const owner = history.openSession();
  for (const name of names) history.create(`/app/${name}${LONG}`, '', { owner });
}

const entry = (id: string) => ({ perms: 31, scheme: 'digest', id: id + LONG });

it.each<[string, (history: TransactionLogBuilder) => unknown, number | null]>([
  ['a value', (history) => history.create('/a', LONG + LONG), 1_200_002],
  ['a path with its value', (history) => history.create(`/${LONG}`, LONG), 1_200_001],
  ['an ACL', (history) => history.create('/a', '', { acl: ['a', 'b'].map(entry) }), 1_200_042],
  ['the ephemerals of one session', (history) => ephemerals(history, 'a', 'b'), 1_200_020],
  ['those of two sessions', (history) => ['a', 'b'].map((one) => ephemerals(history, one)), null],
])('the jute.maxbuffer of an export covers %s', async (_, fill, bytes) => {
  const history = new TransactionLogBuilder();
  history.create('/app');
  fill(history);
  const { state } = await read(history.files());
  expect(survey(state, new NodeSecrets()).requiredFlags).toEqual(
    bytes === null ? [] : [`-Djute.maxbuffer=${bytes + ROOM}`],
  );
});
