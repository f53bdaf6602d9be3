/** The HTTP bundle. A server loads it after its client port has opened. */
import type { HttpHost, HttpService } from '../admin/http/host.ts';
import { createService } from '../admin/http/service.ts';

export { BUILT_AT } from '../base/build.ts';

export function createHttpService(host: HttpHost): HttpService {
  return createService(host, new URL('./console/', import.meta.url));
}
