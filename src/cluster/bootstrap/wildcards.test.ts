import { expect, it } from 'vitest';
import { sameBootstrapText } from './wildcards.ts';

it.each([
  ['server.1=a:1:2\nserver.2=0.0.0.0:1:2\nsizes=0/0', true],
  ['server.1=a:1:2\nserver.2=[::]:1:2\nsizes=0/0', true],
  ['server.1=a:3:2\nserver.2=b:1:2\nsizes=0/0', false],
  ['server.1=a:1:2\nserver.2=c:1:2\nsizes=0/0', false],
  ['server.1=a:1:2\nserver.3=b:1:2\nsizes=0/0', false],
  ['server.1=a:1:2:observer\nserver.2=b:1:2\nsizes=0/0', false],
  ['server.1=a:1:2\nserver.2=b:1:2\nsizes=2/1', false],
])('a wildcard matches any host and nothing else: %j', (text, isSame) => {
  expect(sameBootstrapText('server.1=0.0.0.0:1:2\nserver.2=b:1:2\nsizes=0/0', text)).toBe(isSame);
});
