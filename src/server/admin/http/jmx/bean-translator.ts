/** Turns the attributes of beans into series, as the JMX exporter does. */

import { TimeSlice } from '../../../../common/io/node/time-slice.ts';
import type { JmxExporterConfig } from '../../../config/http-config.ts';
import { type AttributeValue, type Bean, DOMAIN, namesBean } from './beans.ts';
import type { JmxRule, JmxRules, Template } from './rules.ts';
import { SLICE_MS } from './rules.ts';

type Dialect = JmxExporterConfig['dialect'];

export interface MetricSample {
  readonly name: string;
  readonly type: JmxRule['type'];
  readonly help: string;
  readonly labels: ReadonlyMap<string, string>;
  readonly value: number;
  /** The bean and the attribute, as the patterns see them. */
  readonly origin: string;
}

/** Applies the rules of one version of the file. */
export class BeanTranslator {
  private readonly rules: JmxRules;
  /** By attribute and value, from the previous scrape. Most attributes are constant. */
  private known = new Map<string, MetricSample | null>();

  constructor(rules: JmxRules) {
    this.rules = rules;
  }

  async samplesOf(beans: readonly Bean[]): Promise<MetricSample[]> {
    const slice = new TimeSlice(SLICE_MS);
    const results = new Map<string, MetricSample | null>();
    for (const { path, attributes } of beans) {
      const isExported = this.filterOf(path);
      await slice.pauseIfDue();
      for (const [attribute, value] of Object.entries(attributes)) {
        if (!isExported(attribute)) continue;
        const key = `${path} ${attribute} ${javaText(value)}`;
        const known = this.known.get(key);
        results.set(
          key,
          known === undefined ? await this.translate(path, attribute, value, slice) : known,
        );
      }
    }
    this.known = results;
    return [...results.values()].filter((sample) => sample !== null);
  }

  private filterOf(path: Bean['path']): (attribute: string) => boolean {
    const { included, excluded, includedAttributes, excludedAttributes } = this.rules;
    const names = (objectName: string): boolean => namesBean(objectName, path);
    if (included?.some(names) === false || excluded.some(names)) return () => false;
    const [only = [], not = []] = [includedAttributes, excludedAttributes].map((lists) =>
      lists.flatMap(([objectName, attributes]) => (names(objectName) ? attributes : [])),
    );
    return (name) => (only.length === 0 || only.includes(name)) && !not.includes(name);
  }

  /** The first rule that matches decides, even if it gives no series. */
  private async translate(
    path: Bean['path'],
    attribute: string,
    value: AttributeValue,
    slice: TimeSlice,
  ): Promise<MetricSample | null> {
    const bean = `${DOMAIN}<${path.map((name, i) => `name${i}=${name}`).join(', ')}><>`;
    for (const rule of this.rules.rules) {
      await slice.pauseIfDue();
      const shown = rule.attrNameSnakeCase ? snakeCase(attribute) : attribute;
      const origin = bean + shown;
      const subject = `${origin}: ${rule.cache ? '<cache>' : javaText(value)}`;
      // Without groups, a match is many times faster.
      if (rule.pattern?.testExact(subject) === false) continue;
      const matcher = rule.pattern?.matcher(subject);
      matcher?.matches();
      const expand = (template: Template): string =>
        template
          .map((part) => (typeof part === 'string' ? part : (matcher?.group(part.group) ?? '')))
          .join('');
      const number = numberOf(rule, value, expand);
      const series = this.seriesOf(rule, path, shown, expand);
      if (number === null || series.name === '') return null;
      const help = rule.help === null ? origin : expand(rule.help);
      return { ...series, type: rule.type, help, value: number, origin };
    }
    return null;
  }

  private seriesOf(
    rule: JmxRule,
    [first, ...rest]: Bean['path'],
    attribute: string,
    expand: (template: Template) => string,
  ): Pick<MetricSample, 'name' | 'labels'> {
    const { lowercaseNames, lowercaseLabels } = this.rules;
    const name = safeName(
      rule.name === null ? `${DOMAIN}_${first}_${attribute}` : expand(rule.name),
    );
    const pairs =
      rule.name === null
        ? rest.map((value, i) => [`name${i + 1}`, value])
        : rule.labels.map((pair) => pair.map(expand));
    const labels = new Map<string, string>();
    for (const [given = '', value = ''] of pairs) {
      const label = safeName(given.replaceAll(':', '_'));
      if (label !== '' && value !== '')
        labels.set(lowercaseLabels ? label.toLowerCase() : label, value);
    }
    return { name: lowercaseNames ? name.toLowerCase() : name, labels };
  }
}

function numberOf(
  rule: JmxRule,
  value: AttributeValue,
  expand: (template: Template) => string,
): number | null {
  if (rule.value !== null) {
    const text = expand(rule.value).trim();
    // Java reads no hexadecimal integer here, so a zxid gives no series.
    const isNumber = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i.test(text);
    return isNumber ? Number(text) * rule.valueFactor : null;
  }
  if (typeof value === 'string') return null;
  if (typeof value === 'boolean') return Number(value);
  return (typeof value === 'number' ? value : value.double) * rule.valueFactor;
}

function javaText(value: AttributeValue): string {
  if (typeof value !== 'object') return `${value}`;
  return Number.isInteger(value.double) ? value.double.toFixed(1) : `${value.double}`;
}

function snakeCase(name: string): string {
  return name.replace(/(?<=[^A-Z_])[A-Z]/g, '_$&').toLowerCase();
}

function safeName(name: string): string {
  return name.replace(/[^a-zA-Z\d:]+/g, '_').replace(/^\d/, '_$&');
}

/** The Prometheus text format. */
export function exposition(samples: readonly MetricSample[], dialect: Dialect): string {
  const families = new Map<string, MetricSample[]>();
  for (const sample of samples) {
    const name = dialect === '1.x' ? withoutReservedSuffix(sample.name) : sample.name;
    families.set(name, [...(families.get(name) ?? []), sample]);
  }
  const texts = new Map<string, string>();
  for (const [base, family] of families) {
    const [{ type: firstType, help }] = family as [MetricSample];
    const isMixed = dialect === '1.x' && family.some((one) => one.type !== firstType);
    const type = isMixed ? 'untyped' : firstType;
    const name = type === 'counter' && dialect === '1.x' ? `${base}_total` : base;
    const lines = seriesLines(family, dialect).map((line) => `${name}${line}\n`);
    const head = `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
    // Prometheus rejects a scrape that has a metric twice.
    if (!texts.has(name)) texts.set(name, head + lines.join(''));
  }
  return [...texts.values()].join('');
}

/** Version 1 of the exporter keeps all samples with equal labels, and earlier ones the first. */
function seriesLines(family: readonly MetricSample[], dialect: Dialect): string[] {
  const areDistinct = new Set(family.map(({ labels }) => labelText(labels))).size === family.length;
  const lines = new Map<string, string>();
  for (const { labels, origin, value } of family) {
    const namesOrigin = dialect === '1.x' && !areDistinct;
    const text = labelText(namesOrigin ? new Map([...labels, ['_objectname', origin]]) : labels);
    const number = `${value}`.replace(/^Infinity/, '+Inf').replace('Infinity', 'Inf');
    if (!lines.has(text)) lines.set(text, `${text} ${number}`);
  }
  return [...lines.values()];
}

function withoutReservedSuffix(name: string): string {
  const shorter = name.replace(/(?<=.)_(total|created|bucket|info)$/, '');
  return shorter === name ? name : withoutReservedSuffix(shorter);
}

function labelText(labels: MetricSample['labels']): string {
  const pairs = [...labels].map(
    ([name, text]) => `${name}="${escaped(text).replaceAll('"', '\\"')}"`,
  );
  return pairs.length === 0 ? '' : `{${pairs.sort().join(',')}}`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
