import { expect, it, vi } from 'vitest';
import { parsePasswords } from './jaas-passwords.ts';
import { jaasReloader } from './jaas-reloader.ts';

const source = {
  path: 'jaas.conf',
  properties: new Map(),
  clientSection: 'Server',
  peerSections: ['QuorumLearner', 'QuorumServer'] as const,
  superPassword: null,
  passwordsWithKerberos: false,
};

const jaas = (client: string, peer: string) => `
  Server { M required user_guest="" user_bob="${client}"; };
  QuorumLearner { M required username="peer" password="${peer}"; };
  QuorumServer { M required user_peer="${peer}"; };`;

function start() {
  const [onChange, readFile, error] = [vi.fn(), vi.fn(), vi.fn()];
  const initial = parsePasswords(jaas('old', 'old'), source);
  const logger = { info: () => {}, error };
  const reloader = jaasReloader({ source, initial, logger, readFile, onChange });
  const reload = (text: string) => {
    readFile.mockResolvedValue(text);
    return reloader.reload();
  };
  return { reload, onChange, error };
}

it('keeps the passwords until the last character of the file is written', async () => {
  const { reload, onChange } = start();
  const text = jaas('new', 'new');
  for (let length = 0; length < text.length; length++) await reload(text.slice(0, length));
  expect(onChange).not.toHaveBeenCalled();
  await reload(text);
  expect(onChange.mock.calls).toEqual([[parsePasswords(text, source)]]);
});

it.each([
  ['client', jaas('', 'new')],
  ['peer', jaas('new', '')],
])("refuses a file in which a %s's password has become empty", async (_, text) => {
  const { reload, onChange, error } = start();
  await reload(text);
  expect(onChange).not.toHaveBeenCalled();
  expect(error.mock.calls[0][0].reason).toContain('empty password');
});

it('reloads passwords from a section for Kerberos only on request', () => {
  const text = jaas('new', 'new').replace('M required', 'Krb5LoginModule required');
  expect(() => parsePasswords(text, source)).toThrow('section Server has no user_NAME in effect');
  const { clients } = parsePasswords(text, { ...source, passwordsWithKerberos: true });
  expect(clients?.get('bob')).toBe('new');
});
