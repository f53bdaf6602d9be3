// Preloaded into a server: SIGUSR2 flips one bit of each "flip-this-name" in its memory.
import { Session } from 'node:inspector/promises';

function flip() {
  for (const buffer of this) {
    const bytes = buffer.byteLength > 0 ? Buffer.from(buffer) : Buffer.alloc(0);
    const find = (from) => bytes.indexOf('flip-this-name', from);
    for (let at = find(0); at >= 0; at = find(at)) bytes[at] ^= 1;
  }
}

process.on('SIGUSR2', async () => {
  const session = new Session();
  session.connect();
  const { result } = await session.post('Runtime.evaluate', {
    expression: 'ArrayBuffer.prototype',
  });
  const { objects } = await session.post('Runtime.queryObjects', {
    prototypeObjectId: result.objectId,
  });
  await session.post('Runtime.callFunctionOn', {
    objectId: objects.objectId,
    functionDeclaration: `${flip}`,
  });
  session.disconnect();
  console.error('flipped');
});
