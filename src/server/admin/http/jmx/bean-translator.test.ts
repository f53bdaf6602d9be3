import { expect, it } from 'vitest';
import { BeanTranslator, exposition } from './bean-translator.ts';
import type { Bean } from './beans.ts';
import { namesBean } from './beans.ts';
import { parseRules } from './rules.ts';

const BEANS: Bean[] = [
  { path: ['Server_id1'], attributes: { PacketsSent: 7, Version: 'a "b"\n' } },
  { path: ['Server_id1', 'replica.2'], attributes: { PacketsSent: 8 } },
];

async function lines(rules: object[], dialect: '0.x' | '1.x' = '1.x'): Promise<string[]> {
  const translator = new BeanTranslator(await parseRules(JSON.stringify({ rules })));
  const text = exposition(await translator.samplesOf(BEANS), dialect);
  return text.split('\n').filter((line) => /^[^#]/.test(line));
}

it.each([
  ['0.x', ['sent 7']],
  ['1.x', [7, 8].map((n) => expect.stringMatching(`^sent_total\\{_objectname=".*Sent"\\} ${n}$`))],
] as const)('names a repeated counter as version %s does', async (dialect, expected) => {
  expect(await lines([{ pattern: 'Sent', name: 'sent', type: 'COUNTER' }], dialect)).toEqual(
    expected,
  );
});

it('escapes label values', async () => {
  const rule = { pattern: '(?s)Version: (.*)', name: 'v', value: 1, labels: { text: '$1' } };
  expect(await lines([rule])).toEqual(['v{text="a \\"b\\"\\n"} 1']);
});

it('finishes a pattern that a backtracking engine never would', async () => {
  const rules = [
    { pattern: '(.*.*)*(.+)+[0-9]{9}!', name: 'never' },
    { pattern: 'id1><>P', name: 'b' },
  ];
  expect(await lines(rules)).toEqual(['b 7']);
});

it('follows a value that changes between scrapes', async () => {
  const translator = new BeanTranslator(await parseRules('rules: [{pattern: ": 1$", name: one}]'));
  const scrape = (Count: number) => translator.samplesOf([{ path: ['a'], attributes: { Count } }]);
  expect([await scrape(1), await scrape(2), await scrape(1)].map(({ length }) => length)).toEqual([
    1, 0, 1,
  ]);
});

it.each([
  [{ pattern: 'a(?!b)' }, /^rule 2 \(a\(\?!b\)\) is ignored: /],
  [{ pattern: '(a)\\1' }, /is ignored/],
  [{ pattern: '[a-z&&[^b]]' }, /intersections/],
  [{ pattern: '.{999}.{999}' }, /too many repetitions/],
  [{ pattern: '((.?){30}){30}' }, /too complex/],
  [{ pattern: 'a'.repeat(2_000) }, /at most 1024 characters/],
  [{ pattern: '(a)', name: 'x_$2' }, /no group \$2$/],
  [{ name: 'x' }, /^rule 2 is ignored: a name needs a pattern/],
  ['text', /must be a mapping/],
])('names the rule %j in a warning, and keeps the others', async (rule, warning) => {
  const { rules, warnings } = await parseRules(JSON.stringify({ rules: [{}, rule, {}] }));
  expect([rules.length, warnings]).toEqual([2, [expect.stringMatching(warning)]]);
});

it.each([
  ['httpServer: {authentication: {basic: {password: hunter2}}}', /httpServer.authentication/],
  ['httpServer:\n  ssl:\n', /httpServer.ssl/],
  ['a: 1\npassword: "hunter2', /^invalid YAML in line 2 \(\w+\)$/],
  ['rules: 3', /rules must be a list/],
  ['- a', /must be a YAML mapping/],
  ['['.repeat(50_000), /nested too deeply/],
])('refuses file %#', async (text, message) => {
  await expect(parseRules(text)).rejects.toThrow(message);
});

it.each([
  ['*:*', true],
  ['org.apache.*:name1=replica.?,name0=*', true],
  ['org.apache.ZooKeeperService:name0=S*1,*', true],
  ['org.apache.ZooKeeperService:name0=*', false],
  ['org.apache.ZooKeeperService:name2=*,*', false],
  ['java.lang:*', false],
  [`*:name0=${'*S'.repeat(200)},*`, false],
])('matches the ObjectName %s: %s', (name, matches) => {
  expect(namesBean(name, ['Server_id1', 'replica.2'])).toBe(matches);
});

it('warns about a type that the exporter does not know', async () => {
  const { rules, warnings } = await parseRules('rules: [{type: counter}]');
  expect([rules[0]?.type, warnings]).toEqual([
    'untyped',
    ['rule 1 is untyped: use GAUGE or COUNTER'],
  ]);
});

it('keeps equal values of two beans, or of two attributes, apart', async () => {
  const rules = [{ pattern: '=(.)><>(.)', name: '$1_$2' }];
  const translator = new BeanTranslator(await parseRules(JSON.stringify({ rules })));
  const beans = ['a', 'b'].map((name) => ({ path: [name], attributes: { x: 1, y: 1 } }));
  await translator.samplesOf(beans);
  const names = (await translator.samplesOf(beans)).map(({ name }) => name);
  expect(names).toEqual(['a_x', 'a_y', 'b_x', 'b_y']);
});
