import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Other people's clients are installed here, outside of what the project depends on. */
export const directory = fileURLToPath(new URL('../../.tmp/bench-clients/', import.meta.url));
export const packages = join(directory, 'package.json');
