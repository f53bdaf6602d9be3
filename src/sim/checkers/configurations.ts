import type { Evidence } from '../evidence.ts';

/**
 * The Paxos configuration and the state machine's membership agree at every slot. A stop-sign
 * carries the configuration that its command produces, and only stop-signs change the membership.
 * Otherwise a server could vote that no client can see or remove.
 */
export function checkConfigurations({ log }: Evidence): string[] {
  const breaches: string[] = [];
  let known = 0;
  for (const { slot, configuration, members } of log) {
    const number = members?.number ?? 0;
    if (configuration === undefined) {
      // A standalone log names its only voter in an ordinary batch.
      const isConversion = known === 0 && members?.members.length === 1;
      if (number !== known && !isConversion)
        breaches.push(`slot ${slot} changes the members, and is no stop-sign`);
    } else {
      const voters = configuration.quorums.voters.map(({ id }) => id);
      const decides = `${configuration.id}: ${voters.sort(byNumber)} and ${configuration.observers}`;
      const named = (role: string): number[] =>
        (members?.members ?? []).filter((one) => one.role === role).map(({ id }) => id);
      const belongs = `${number}: ${named('participant')} and ${named('observer')}`;
      if (decides !== belongs)
        breaches.push(`slot ${slot} makes it ${decides}; members ${belongs}`);
    }
    known = number;
  }
  return breaches;
}

const byNumber = (a: number, b: number): number => a - b;
