import { it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { runLongUse } from './long-use.test-helper.ts';

it('with bounded live data, no table of a server grows with work', () => runLongUse(SEED));
