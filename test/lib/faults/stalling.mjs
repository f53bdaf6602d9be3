// Loaded into a server before anything else: its disk takes no write as long as a file exists, and
// says nothing either, as a network disk does whose other end is gone.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const file = process.env.QUOLL_TEST_STALL;
const lastOfLog = 2;
let waiting = [];
let isStalled = fs.existsSync(file);

for (const name of ['write', 'writev']) {
  const real = fs[name];
  fs[name] = (fd, ...rest) => {
    if (isStalled && fd > lastOfLog) waiting.push(() => real(fd, ...rest));
    else real(fd, ...rest);
  };
}
syncBuiltinESMExports();

fs.watchFile(file, { interval: 50, persistent: false }, () => {
  isStalled = fs.existsSync(file);
  if (isStalled) return;
  const writes = waiting;
  waiting = [];
  for (const write of writes) write();
});
