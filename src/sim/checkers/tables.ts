/**
 * Finds a server's tables by following the fields of its objects.
 * A table that only a closure holds is not found.
 */

/** The simulator's own objects, which lead to the other machines. */
const OUTSIDE = /^(Sim[A-Z]|ProcessClock|NetworkWorld|TcpEndpoint|Bucket$)/;

/** Their tables are named after the field that holds them. */
const WRAPPERS = /^(Object|PairMap|ChurnMap|BucketQueue)$/;
const CLIENTS = /^(Connection|SessionAttachment|TenantGate)$/;

/** Ends the name of a table that holds a connection or its lease. */
export const WITH_CLIENTS = ' (with clients)';

/** How many entries the maps, sets and lists of objects have, by `Class.field`. */
export function tablesOf(server: object): Map<string, number> {
  const sizes = new Map<string, number>();
  const names = new Map<object, string>([[server, 'server']]);
  const visit = (child: unknown, name: string): void => {
    if (isObject(child) && !names.has(child)) names.set(child, name);
  };
  for (const [value, name] of names) {
    const type = typeOf(value);
    if (OUTSIDE.test(type) || ArrayBuffer.isView(value)) continue;
    const rows = rowsOf(value);
    if (rows === null) {
      const owner = WRAPPERS.test(type) ? name : type;
      for (const [field, child] of Object.entries(value)) visit(child, `${owner}.${field}`);
      continue;
    }
    const children = rows.flat().filter(isObject);
    const table = children.some((child) => CLIENTS.test(typeOf(child)))
      ? name + WITH_CLIENTS
      : name;
    sizes.set(table, (sizes.get(table) ?? 0) + rows.length);
    for (const child of children) visit(child, `${name}[]`);
  }
  return sizes;
}

/** The keys and values of a table, without its vacant entries. Null for any other object. */
function rowsOf(value: object): unknown[][] | null {
  if (Array.isArray(value)) return value.filter(isObject).map((item) => [item]);
  if (!(value instanceof Map || value instanceof Set)) return null;
  return [...value.entries()].filter(([, item]) => item !== undefined);
}

/** The bundler numbers classes that share a name. */
function typeOf(value: object): string {
  return value.constructor?.name.replace(/\$\d+$/, '') ?? 'Object';
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
