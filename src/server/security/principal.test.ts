import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { mapPrincipal, parsePrincipalRules } from './principal.ts';

const map = (name: string, text: string, removeHost = true, removeRealm = true) =>
  mapPrincipal(name, { rules: parsePrincipalRules(text), removeHost, removeRealm }, 'R');

it('keeps host and realm unless told to remove them', () => {
  expect(map('a/h@R', 'DEFAULT', false, false)).toBe('a/h@R');
  expect(map('a/h@R', 'DEFAULT', true, false)).toBe('a@R');
  expect(map('a/h@R', 'DEFAULT', false, true)).toBe('a/h');
});

it.each([
  ['a/h@R', 'DEFAULT', 'a'],
  ['nn/h@X', 'RULE:[1:$1] RULE:[2:$1@$0](nn@X)s/.*/hdfs/ DEFAULT', 'hdfs'],
  ['a.b.c@X', 'RULE:[1:$1]s/\\./_/g', 'a_b_c'],
  ['a@X.Y', 'RULE:[1:$1@$0](.*@\\QX.Y\\E$)s/@\\QX.Y\\E$//', 'a'],
  ['a@X', 'RULE:[1:$1]s/a/$0\\$/', 'a$'],
  ['Al@corp.COM', 'RULE:[1:$1@$0]s/(?i)@CORP\\.[b-d]om\\z//', 'Al'],
  ['a@x.y', 'RULE:[1:$1@$0]((?i)A@\\QX.Y\\E)s/@.*//', 'a'],
  ['aAbB@X', 'RULE:[1:$1]s/(?i:a)b/_/g', 'a_B'],
  ['aBAbc@X', 'RULE:[1:$1]s/(a(?i)b)|C/_/g', '_Abc'],
  ['ABAb@X', 'RULE:[1:$1]s/(?i)a(?-i)b/_/g', 'AB_'],
])('maps %s by %s to %s', (name, rules, id) => expect(map(name, rules)).toBe(id));

it('prefers a configured default realm to that of krb5.conf', () => {
  const mapping = { rules: ['DEFAULT'], removeHost: true, removeRealm: true } as const;
  const ids = ['a@X', 'a@R'].map((name) =>
    mapPrincipal(name, { ...mapping, defaultRealm: 'X' }, 'R'),
  );
  expect(ids).toEqual(['a', 'a@R']);
});

it.each([
  ['super@FOREIGN', 'DEFAULT'],
  ['super/@R', 'DEFAULT'],
  ['super/a/b@R', 'DEFAULT'],
  ['super\\/a@R', 'DEFAULT'],
  ['@R', 'DEFAULT'],
  ['a/h', 'DEFAULT'],
  ['ab@X', 'RULE:[1:$1](a|b)'],
  ['a@R', 'RULE:[1:$1]s/a// DEFAULT'],
  ['a@R', 'RULE:[1:$1@x] DEFAULT'],
])('does not shorten %s by %s', (name, rules) => expect(map(name, rules)).toBe(name));

it.each(['default', 'RULE:[1:$2]', 'RULE:[1:$1]([)', 'RULE:[1:$1](\\p{L})'])(
  'rejects %s',
  (text) => {
    expect(() => parsePrincipalRules(text)).toThrow(SyntaxError);
  },
);

it('rejects a mutated rule at startup, or maps every name to a non-empty id', () => {
  const rule = 'RULE:[2:$1@$0](.*@\\QR\\E)s/@.*//g DEFAULT';
  const names = fc.stringMatching(/^a{0,2}[/\\]?h?@R?$/);
  const property = fc.property(
    fc.nat(rule.length),
    fc.nat(3),
    fc.string({ maxLength: 2 }),
    names,
    (at, cut, added, name) => {
      const text = rule.slice(0, at) + added + rule.slice(at + cut);
      try {
        parsePrincipalRules(text);
      } catch (error) {
        return error instanceof SyntaxError;
      }
      return map(name, text) !== '';
    },
  );
  fc.assert(property, {
    numRuns: fuzzCount(10_000),
  });
});
