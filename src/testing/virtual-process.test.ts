import { describe, expect, it } from 'vitest';
import { PausableTaskQueue, VirtualProcess } from './virtual-process.ts';

describe('a valve', () => {
  it('runs tasks in order, also those that arrive while it drains', () => {
    const valve = new PausableTaskQueue();
    const done: string[] = [];
    valve.shut();
    valve.run(() => {
      done.push('first');
      valve.run(() => done.push('third'));
    });
    valve.run(() => done.push('second'));
    expect(done).toEqual([]);
    valve.open();
    expect(done).toEqual(['first', 'second', 'third']);
  });

  it('continues after a task that throws, and can be shut while it drains', () => {
    const valve = new PausableTaskQueue();
    const done: string[] = [];
    valve.shut();
    valve.run(() => {
      throw new Error('no');
    });
    valve.run(() => valve.shut());
    valve.run(() => done.push('later'));
    expect(() => valve.open()).toThrow('no');
    valve.open();
    expect(done).toEqual([]);
    valve.open();
    expect(done).toEqual(['later']);
  });
});

describe('a program', () => {
  it('runs no task after a kill, not even a queued one', async () => {
    const program = new VirtualProcess();
    const done: string[] = [];
    program.pause();
    program.run(() => done.push('waited'));
    program.atEnd(() => void done.push('port closed'));
    const forget = program.atEnd(() => void done.push('closed before'));
    forget();
    await program.kill();
    program.resume();
    program.run(() => done.push('came later'));
    expect(done).toEqual(['port closed']);
  });
});
