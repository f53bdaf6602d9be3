// Preloaded into a server: SIGWINCH moves its monotonic clock a day ahead.
const fs = require('node:fs');

const realNow = performance.now.bind(performance);
let days = 0;
performance.now = () => realNow() + days * 86_400_000;
process.on('SIGWINCH', () => days++);

// Imitates a file system without direct reads.
if (process.env.REFUSE_DIRECT === 'true') {
  const { open } = fs;
  fs.open = (path, flags, ...rest) =>
    flags & fs.constants.O_DIRECT
      ? process.nextTick(rest.at(-1), Object.assign(new Error('refused'), { code: 'EINVAL' }))
      : open(path, flags, ...rest);
}
