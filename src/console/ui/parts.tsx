import type { ComponentChildren, VNode } from 'preact';
import { hasCode } from '../api.ts';
import { printable, shortPath } from '../format.ts';
import type { Resource } from '../resource.ts';
import { linkTo } from '../route.ts';

export type Tone = 'good' | 'warning' | 'bad' | 'neutral';

/** Lets the keyboard reach an element that scrolls. */
export const SCROLLABLE = { tabIndex: 0 };

export interface Parent {
  children?: ComponentChildren;
}

export function PageHeader(props: Parent & { title: string; summary: string }): VNode {
  return (
    <header class="page-header">
      <div>
        <h1>{props.title}</h1>
        <p class="muted">{props.summary}</p>
      </div>
      {props.children}
    </header>
  );
}

/** Lets a path wrap before a slash. A browser would otherwise break it inside a name. */
export function breakable(text: string): ComponentChildren {
  return text
    .split(/(?<=[^/\s])(?=\/)/)
    .flatMap((part, i) => (i === 0 ? part : [<wbr key={i} />, part]));
}

export function Card(props: Parent & { title: string; actions?: ComponentChildren }): VNode {
  return (
    <section class="card" aria-label={props.title}>
      <header>
        <h2>{breakable(props.title)}</h2>
        <div class="actions">{props.actions}</div>
      </header>
      {props.children}
    </section>
  );
}

export function Button(
  props: Parent & { onClick: () => void; disabled?: boolean; pressed?: boolean; label?: string },
): VNode {
  return (
    <button
      type="button"
      onClick={props.onClick}
      disabled={props.disabled}
      aria-pressed={props.pressed}
      aria-label={props.label}
    >
      {props.children}
    </button>
  );
}

/** A labelled select. `of` maps values to their texts, and the first is the default. */
export function Choice(props: {
  name: string;
  label: string;
  of: Record<string, string>;
  onChange?: (value: string) => void;
}): VNode {
  return (
    <label>
      {props.label}
      <select
        name={props.name}
        onInput={({ currentTarget }) => props.onChange?.(currentTarget.value)}
      >
        {Object.entries(props.of).map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Badge({ tone, children }: Parent & { tone: Tone }): VNode {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Note({ children }: Parent): VNode {
  return <p class="note">{children}</p>;
}

export function Table({ columns, children }: Parent & { columns: string[] }): VNode {
  return (
    <div class="table" {...SCROLLABLE}>
      <table>
        <thead>
          <tr>
            {columns.map((name) => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

export function Facts(props: {
  kind: 'tiles' | 'facts';
  of: Record<string, ComponentChildren>;
}): VNode {
  return (
    <dl class={props.kind}>
      {Object.entries(props.of).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function PathLink({ path }: { path: string }): VNode {
  return (
    <a class="mono path" href={linkTo('tree', path)} title={printable(path)}>
      {breakable(shortPath(path))}
    </a>
  );
}

export function SessionLink({ id }: { id: string }): VNode {
  return (
    <a class="mono unbroken" href={linkTo('sessions', id)}>
      {id}
    </a>
  );
}

const ADVICE = Object.entries({
  badVersion:
    'Another client changed this znode, so your change was not applied. Cancel to see the current version.',
  conflict:
    'This znode was deleted and created again, so your change was not applied. Cancel to see the new znode.',
  noAuth: 'Permission denied. Log in as a user who has access.',
  noNode: 'This znode does not exist.',
  nodeExists: 'A znode with this name already exists.',
  notEmpty: 'This znode now has children. Cancel, and delete it again to count them.',
});

export function Failure({ error }: { error: Error | null }): VNode | null {
  if (error === null) return null;
  const advice = ADVICE.find(([code]) => hasCode(error, code))?.[1];
  return (
    <p class="alert bad" role="alert" title={error.message}>
      {advice ?? printable(error.message)}
    </p>
  );
}

export function Warnings({ of = [] }: { of: readonly string[] | undefined }): VNode {
  return (
    <>
      {of.map((text) => (
        <p key={text} class="alert warning" role="alert">
          {printable(text)}
        </p>
      ))}
    </>
  );
}

export function Loaded<T>(props: {
  from: Resource<T>;
  children: (value: T) => ComponentChildren;
}): ComponentChildren {
  const { value, error } = props.from;
  if (error !== null) return <Failure error={error} />;
  return value === null ? <Note>Loading…</Note> : props.children(value);
}
