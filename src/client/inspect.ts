/** Node.js and Deno look for this symbol. Other runtimes ignore it. */
const INSPECT = Symbol.for('nodejs.util.inspect.custom');

type Inspect = (value: unknown, options: object) => string;

/**
 * Makes the console print the instances of a class as their `toJSON` shows them. Their fields
 * would fill pages with buffers and callbacks, and can lead to the client's credentials.
 */
export function inspectAsJson(type: { readonly prototype: { toJSON(): object } }): void {
  Object.defineProperty(type.prototype, INSPECT, {
    value(this: { toJSON(): object }, depth: number | null, options: object, inspect?: Inspect) {
      // Chai 4 passes no `inspect`, and formats the result itself.
      if (inspect === undefined) return this.toJSON();
      const { name } = this.constructor;
      if (depth !== null && depth < 0) return `[${name}]`;
      return `${name} ${inspect(this.toJSON(), { ...options, depth })}`;
    },
    writable: true,
    configurable: true,
  });
}
