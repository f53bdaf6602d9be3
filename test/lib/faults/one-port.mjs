// Preloaded into a command: it reaches only QUOLL_TEST_PORT, as through a port forward.
import { Socket } from 'node:net';

const { connect } = Socket.prototype;

Socket.prototype.connect = function (...args) {
  const [options] = args.flat();
  if (String(options.port ?? options) === process.env.QUOLL_TEST_PORT)
    return connect.apply(this, args);
  return this.destroy(Object.assign(new Error('no route to host'), { code: 'EHOSTUNREACH' }));
};
