import { assert } from '../../common/base/assert.ts';
import type { ConfigKey } from './key.ts';
import { keyByName } from './keys.ts';
import type { SettingSource } from './problem.ts';
import type { ServerKeys } from './server-keys.ts';
import { type ConfigValue, parseValue } from './value.ts';

/** A key that is set, with its parsed value. */
export interface Setting {
  readonly key: ConfigKey;
  /** In zoo.cfg's spelling: the key's name, or the member of its family. */
  readonly name: string;
  readonly text: string;
  readonly value: ConfigValue;
  readonly source: SettingSource;
}

/** `ServerKeys` is generated from the table, so a misspelt key, or a wrong type, does not compile. */
export type KeyName = keyof ServerKeys;
type ValueOf<K extends KeyName> = NonNullable<ServerKeys[K]>;
type KeyThatTakes<T> = keyof { [K in KeyName as T extends ValueOf<K> ? K : never]: K };
export type NumberKey = KeyThatTakes<number>;
export type ListKey = KeyThatTakes<readonly string[]>;
export type TextKey = keyof { [K in KeyName as ValueOf<K> extends string ? K : never]: K };

const DEFAULT: SettingSource = { kind: 'default' };

/** The effective value of every key, set or default. */
export class Settings {
  private readonly byName: ReadonlyMap<string, Setting>;

  constructor(byName: ReadonlyMap<string, Setting>) {
    this.byName = byName;
  }

  has(name: KeyName): boolean {
    return this.byName.has(name);
  }

  /** For any name, also of a key without effect. Undefined if the key is not set. */
  get(name: string): Setting | undefined {
    return this.byName.get(name);
  }

  all(): Iterable<Setting> {
    return this.byName.values();
  }

  sourceOf(name: string): SettingSource {
    return this.byName.get(name)?.source ?? DEFAULT;
  }

  number(name: NumberKey): number {
    const value = this.value(name);
    assert(typeof value === 'number', `${name} has a number`);
    return value;
  }

  /** Null if the key is not set, whatever its default. */
  numberIfSet(name: NumberKey): number | null {
    return this.has(name) ? this.number(name) : null;
  }

  /** A key without a default is false. */
  boolean(name: KeyThatTakes<true>): boolean {
    return this.value(name) === true;
  }

  words(name: ListKey): readonly string[] {
    return (this.value(name) ?? []) as readonly string[];
  }

  /** Undefined also when the text is empty. */
  text<K extends TextKey>(name: K): ValueOf<K> | undefined {
    return (this.value(name) || undefined) as ValueOf<K> | undefined;
  }

  /** For a key that has a default, which also stands in for an empty text. */
  word<K extends TextKey>(name: K): ValueOf<K> {
    return (this.value(name) || defaultValue(name)) as ValueOf<K>;
  }

  private value(name: string): ConfigValue | undefined {
    const setting = this.byName.get(name);
    return setting === undefined ? defaultValue(name) : setting.value;
  }
}

function defaultValue(name: string): ConfigValue | undefined {
  const key = keyByName(name);
  assert(key !== undefined, `${name} is in the table`);
  if (key.default === null) return undefined;
  const parsed = parseValue(key, key.default);
  assert(parsed.ok, `the default of ${name} is allowed`);
  return parsed.value;
}
