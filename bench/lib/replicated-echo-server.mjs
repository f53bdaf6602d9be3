// A floor for three servers: the least that a replicated write takes on Node's `net`. Requests go to
// the leader, which puts what has gathered into its log and sends it to the others; a reply leaves
// once two of the three have it on disk. Each follower hears of the leader's write and knows of its
// own, so nobody has to tell it. Nothing is looked at, checked, kept or applied.
//
//   node replicated-echo-server.mjs LOG REQUEST_BYTES:REPLY_BYTES [PORT]
//
// It prints its ports: clients' and peers'. With the leader's port for peers it follows.
import { write } from 'node:fs';
import { connect, createServer } from 'node:net';
import { LOG_BYTES, openLog, REPLIES_PER_WRITE, repeatedFrame } from './echoes.mjs';

const NOTHING = Buffer.alloc(0);
const [logFile, pair, leadersPort] = process.argv.slice(2);
const [requestBytes, replyBytes] = pair.split(':').map(Number);
const replies = repeatedFrame(replyBytes);
const fd = openLog(logFile);
let logAt = 0;

/** Appends one batch; call it again only when `done` has run. */
function append(batch, done) {
  if (logAt + batch.length > LOG_BYTES) logAt = 0;
  write(fd, batch, 0, batch.length, logAt, (error) => {
    if (error) throw error;
    done();
  });
  logAt += batch.length;
}

function u32(...values) {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [i, value] of values.entries()) bytes.writeUInt32BE(value, 4 * i);
  return bytes;
}

/** Frames `length:u32 body`; what is sent in one turn of the loop leaves with one write. */
function frames(socket, onFrame) {
  let rest = NOTHING;
  let parts = [];
  socket.on('data', (chunk) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    for (let end = 0; rest.length - at >= 4; at = end) {
      end = at + 4 + rest.readUInt32BE(at);
      if (end > rest.length) break;
      onFrame(rest.subarray(at + 4, end));
    }
    rest = rest.subarray(at);
  });
  const flush = () => {
    socket.write(Buffer.concat(parts));
    parts = [];
  };
  return (head, body) => {
    if (parts.length === 0) setImmediate(flush);
    parts.push(u32(head.length + body.length), head, body);
  };
}

/** Whose requests have not been answered, in the order in which they came. */
const waiting = [];

function answer(count) {
  for (let left = count; left > 0; ) {
    const [first] = waiting;
    const due = Math.min(first.due, left, REPLIES_PER_WRITE);
    first.socket.write(replies.subarray(0, due * replyBytes));
    first.due -= due;
    left -= due;
    if (first.due === 0) waiting.shift();
  }
}

/** `submit` gets what a client sent, and how many requests end in it. */
function serveClients(submit) {
  clients.on('connection', (socket) => {
    let pending = 0;
    socket.on('data', (chunk) => {
      pending += chunk.length;
      const due = Math.floor(pending / requestBytes);
      pending -= due * requestBytes;
      if (due > 0) waiting.push({ socket, due });
      submit(due, chunk);
    });
    socket.on('error', () => socket.destroy());
  });
}

function lead() {
  const followers = [];
  /** How many slots each has on disk, this one first. */
  const has = [0];
  /** Requests of this one's clients in each slot that is not decided yet. */
  const undecided = [];
  let decided = 0;
  let gathered = [];
  let isWriting = false;

  const next = () => {
    isWriting = gathered.length > 0;
    if (!isWriting) return;
    const counts = [0, ...followers.map(() => 0)];
    for (const { origin, due } of gathered) counts[origin] += due;
    const batch = Buffer.concat(gathered.map(({ chunk }) => chunk));
    gathered = [];
    undecided.push(counts[0]);
    for (const [i, send] of followers.entries()) send(u32(counts[i + 1]), batch);
    append(batch, () => {
      for (const send of followers) send(NOTHING, NOTHING);
      next();
      stored(0);
    });
  };
  const submit = (origin, due, chunk) => {
    gathered.push({ origin, due, chunk });
    if (!isWriting) setImmediate(next);
    isWriting = true;
  };
  const stored = (index) => {
    has[index]++;
    const byQuorum = [...has].sort((a, b) => b - a)[has.length >> 1];
    for (; decided < byQuorum; decided++) answer(undecided.shift());
  };

  peers.on('connection', (socket) => {
    const index = has.push(0) - 1;
    const onFrame = (frame) => {
      if (frame.length === 0) stored(index);
      else submit(index, frame.readUInt32BE(0), frame.subarray(4));
    };
    followers.push(frames(socket, onFrame));
  });
  serveClients((due, chunk) => submit(0, due, chunk));
}

function follow(port) {
  let toWrite = [];
  let isWriting = false;
  const undecided = [];
  let [own, leaders, decided] = [0, 0, 0];

  const decide = () => {
    for (; decided < Math.min(own, leaders); decided++) answer(undecided.shift());
  };
  const next = () => {
    isWriting = toWrite.length > 0;
    if (!isWriting) return;
    const batches = toWrite;
    toWrite = [];
    append(batches.length === 1 ? batches[0] : Buffer.concat(batches), () => {
      own += batches.length;
      for (const _ of batches) send(NOTHING, NOTHING);
      next();
      decide();
    });
  };
  const send = frames(connect({ host: '127.0.0.1', port, noDelay: true }), (frame) => {
    if (frame.length === 0) {
      leaders++;
      decide();
      return;
    }
    undecided.push(frame.readUInt32BE(0));
    toWrite.push(frame.subarray(4));
    if (!isWriting) next();
  });
  serveClients((due, chunk) => send(u32(due), chunk));
}

function listen() {
  const server = createServer({ noDelay: true });
  return new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(server)));
}

const [clients, peers] = [await listen(), await listen()];
if (leadersPort === undefined) lead();
else follow(Number(leadersPort));
process.stdout.write(`${JSON.stringify([clients.address().port, peers.address().port])}\n`);
