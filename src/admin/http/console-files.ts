import { readFile } from 'node:fs/promises';
import { getMimeType } from 'hono/utils/mime';
import { HttpError } from './errors.ts';

const POLICY =
  "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** One file of the built console. */
export async function consoleFile(directory: URL, name: string): Promise<Response> {
  const isPlain = /^\w[\w.-]*$/.test(name);
  const bytes = isPlain ? await readFile(new URL(name, directory)).catch(() => null) : null;
  if (bytes === null) throw new HttpError(404, 'notFound', 'no such console file');
  const type = getMimeType(name) ?? 'application/octet-stream';
  return new Response(bytes, {
    headers: { 'content-type': type, 'content-security-policy': POLICY },
  });
}
