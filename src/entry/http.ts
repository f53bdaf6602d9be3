/** The HTTP bundle. A server loads it after its client port has opened. */
import type { HttpHost, HttpService } from '../admin/http/host.ts';
import { createService } from '../admin/http/service.ts';
import { keptPathOf } from '../io/node/files/kept-files.ts';

export { BUILT_AT } from '../base/build.ts';

export function createHttpService(host: HttpHost): HttpService {
  const directory = new URL('./console/', import.meta.url);
  return createService(host, (name) => keptPathOf(new URL(name, directory)));
}
