import { describe, expect, it } from 'vitest';
import { PausableTaskQueue, VirtualProcess } from './virtual-process.ts';

describe('a valve', () => {
  it('runs tasks in order, also those that arrive while it drains', () => {
    const tasks = new PausableTaskQueue();
    const done: string[] = [];
    tasks.shut();
    tasks.run(() => {
      done.push('first');
      tasks.run(() => done.push('third'));
    });
    tasks.run(() => done.push('second'));
    expect(done).toEqual([]);
    tasks.open();
    expect(done).toEqual(['first', 'second', 'third']);
  });

  it('continues after a task that throws, and can be shut while it drains', () => {
    const tasks = new PausableTaskQueue();
    const done: string[] = [];
    tasks.shut();
    tasks.run(() => {
      throw new Error('no');
    });
    tasks.run(() => tasks.shut());
    tasks.run(() => done.push('later'));
    expect(() => tasks.open()).toThrow('no');
    tasks.open();
    expect(done).toEqual([]);
    tasks.open();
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
