import { testExample, testScripts } from '../../common/base/script-files.test-helper.ts';
import { runScript } from './script.test-helper.ts';

const SCRIPTS = new URL('./testdata/', import.meta.url);
const PAGE = new URL('../../../docs/internals/paxos.md', import.meta.url);

testScripts(SCRIPTS, runScript);
testExample(PAGE, new URL('worked-example.txt', SCRIPTS));
