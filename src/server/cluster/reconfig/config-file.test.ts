import { expect, it } from 'vitest';
import { type EnsembleText, parseEnsemble } from '../../../common/protocol/ensemble-text.ts';
import { applyChange, withServerLines } from './config-file.ts';

const ensemble = (...lines: string[]) =>
  parseEnsemble(lines.map((line, i) => [`server.${i + 1}`, line])) as EnsembleText;
const servers = (...lines: string[]) => ensemble(...lines).servers;

it('keeps wildcards and local addresses that a reconfig did not change', () => {
  const local = servers('0.0.0.0:1:2', 'moved:1:2');
  const after = servers('a:3:4', 'b:1:2:observer', 'c:1:2');
  expect(applyChange(local, servers('a:1:2', 'b:1:2'), after)).toEqual(
    servers('0.0.0.0:3:4', 'moved:1:2:observer', 'c:1:2'),
  );
});

it('keeps the addresses that a server behind a port mapping binds', () => {
  const after = servers('public:13:14:observer;public:15', 'b:1:2');
  expect(
    applyChange(servers('0.0.0.0:1:2;3'), servers('public:11:12;public:13'), after, 1),
  ).toEqual(servers('0.0.0.0:1:2:observer;3', 'b:1:2'));
});

it.each([
  ['server.7=x:1:2', '@\n'],
  [
    '\xef\xbb\xbfserver.7=x:1:2\r\n# caf\xe9\r\nserver.8=y:1:2\r\n',
    '\xef\xbb\xbf@\r\n# caf\xe9\r\n',
  ],
  ['#server.1=old\n  server.7 = x:\\\n  1:2\ngroup.1=7\nweight.7=1\nk=v', '#server.1=old\n@\nk=v'],
])('replaces only the membership lines of %j', (file, expected) => {
  const result = Buffer.from(withServerLines(Buffer.from(file, 'latin1'), ensemble('a:1:2')));
  expect(result.toString('latin1')).toBe(expected.replace('@', 'server.1=a:1:2:participant'));
});

it('refuses a file in which it finds no server lines', () => {
  const file = Buffer.from('server.1=a:1:2', 'utf16le');
  expect(() => withServerLines(file, ensemble('a:1:2'))).toThrow('no server lines');
});
