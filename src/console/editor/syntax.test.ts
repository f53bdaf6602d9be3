import { expect, it } from 'vitest';
import { guessLanguage } from './language.ts';
import { findProblem, formatText } from './syntax.ts';

it.each([
  ['JSON', '{"id":9007199254740993,"a":[]}\n', '{\n  "id": 9007199254740993,\n  "a": []\n}\n'],
  [
    'YAML',
    '# top\na:    010 # octal\nb:\nc: ~\nd:\n      - 1e3\n      - "no"\n      - yes\n      - 9007199254740993\n---\ne: &x !!int 1.10\nf: *x\n',
    '# top\na: 010 # octal\nb:\nc: ~\nd:\n  - 1e3\n  - "no"\n  - yes\n  - 9007199254740993\n---\ne: &x !!int 1.10\nf: *x\n',
  ],
  ['YAML', '# only a comment', '# only a comment'],
  [
    'XML',
    `<?xml version="1.0"?><a x='😀&gt;'><!-- c --><b> t <i/></b><c xml:space="preserve"> <d/> </c><e> </e><f><![CDATA[<]]></f></a>`,
    `<?xml version="1.0"?>\n<a x='😀&gt;'>\n  <!-- c -->\n  <b> t <i/></b>\n  <c xml:space="preserve"> <d/> </c>\n  <e> </e>\n  <f><![CDATA[<]]></f>\n</a>`,
  ],
  [
    'Properties',
    '  # a = b\n\n a : 1 \nb\\ c   2\nlist = x,\\\n   y = z\nflag\nurl=a:b',
    '# a = b\n\na=1 \nb\\ c=2\nlist=x,\\\n   y = z\nflag\nurl=a:b',
  ],
] as const)('formats %s without changing a value or a comment', (language, text, formatted) => {
  expect(findProblem(language, text)).toBeNull();
  expect(formatText(language, text)).toBe(formatted);
  expect(formatText(language, formatted)).toBe(formatted);
});

it.each([
  ['JSON', '{"a": ▸x}'],
  ['JSON', '{"a": 1,▸}'],
  ['JSON', '{} ▸// comment'],
  ['YAML', 'a: 1\n▸a: 2'],
  ['YAML', 'a:\n▸\tb: 1'],
  ['XML', '<a>😀<b>▸</a>'],
  ['XML', '<a>▸&nbsp;</a>'],
  ['Properties', '# C:\\users\nok=\\\\u \\u00fc\npath=C:▸\\users'],
] as const)('finds the problem in %s at %j', (language, marked) => {
  expect(findProblem(language, marked.replace('▸', ''))?.at).toBe(marked.indexOf('▸'));
});

it.each(['JSON', 'YAML', 'XML'] as const)('reports endless nesting in %s', (language) => {
  expect(findProblem(language, (language === 'XML' ? '<a>' : '[').repeat(20_000))).not.toBeNull();
});

it.each([
  ['/a/app.yml', '{}', 'YAML'],
  ['/a', '{"broken', 'JSON'],
  ['/a', '[1, 2]', 'JSON'],
  ['/a', '# c\nserver:\n  port: 1', 'YAML'],
  ['/a', '<?xml version="1.0"?>', 'XML'],
  ['/a', 'db.url = jdbc:x', 'Properties'],
  ['/a', 'kafka-1:9092', 'Plain text'],
  ['/a', '[::1]:2181', 'Plain text'],
  ['/a', 'c2VjcmV0IQ==', 'Plain text'],
])('takes %s with %j for %s', (path, text, language) => {
  expect(guessLanguage(path, text)).toBe(language);
});
