// Preloaded into a server, which then runs a full garbage collection on SIGUSR2.
const { setFlagsFromString } = require('node:v8');
const { runInNewContext } = require('node:vm');

process.on('SIGUSR2', () => {
  // Not a flag of the process, because V8 would then reject the program's code cache.
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  setFlagsFromString('--no-expose-gc');
  collect();
});
