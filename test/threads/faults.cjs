// Preloaded into a server. On SIGUSR2 it causes the fault that QUOLL_TEST_FAULT names.
const { existsSync, writeFileSync } = require('node:fs');
const Module = require('node:module');

const { QUOLL_TEST_FAULT: fault, QUOLL_TEST_STALL_FILE: stallFile } = process.env;
const threads = [];
process.on('worker', (thread) => threads.push(thread));

/** Blocks the main thread until the test removes the file. */
function stall() {
  writeFileSync(stallFile, '');
  while (existsSync(stallFile)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
}

process.on('SIGUSR2', () => {
  if (fault === 'stall') stall();
  else if (fault === 'exit') void threads[0].terminate();
  // A thread that gets no wake-up leaves its ring unread, like one that hangs.
  else if (fault === 'hang') threads[0].postMessage = () => {};
  // The thread cannot use these TLS settings.
  else threads[0].postMessage({ tls: null });
});

if (fault === 'no-koffi') {
  const resolve = Module._resolveFilename;
  Module._resolveFilename = (name, ...rest) =>
    resolve(name.includes('@koromix/') ? 'not-installed' : name, ...rest);
}
