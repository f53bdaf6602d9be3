import type { Ensemble, Member } from '../../admin/http/api-types.ts';
import { plural } from '../format.ts';
import type { Tone } from '../ui/parts.tsx';

export interface Health {
  tone: Tone;
  title: string;
  detail: string;
}

export const MEMBER_TONES: Record<Member['health'], Tone> = {
  alive: 'good',
  suspect: 'warning',
  dead: 'bad',
  left: 'neutral',
  unknown: 'neutral',
};

function isVoter({ role }: Member): boolean {
  return role !== 'observer' && role !== 'dynamic-observer';
}

export function nameOf({ role, serverId, id }: Member): string {
  if (role === 'standalone') return 'Server';
  return serverId === null ? `Observer ${id.slice(-4)}` : `Server ${serverId}`;
}

export function healthOf(ensemble: Ensemble): Health {
  const { members, acceptsSessions, acceptsWrites, countsForQuorum, leaderId, quorum } = ensemble;
  const warnings = ensemble.reasons
    .filter(({ severity }) => severity === 'warning')
    .map(({ message, advice }) => `${message[0]?.toUpperCase()}${message.slice(1)}. ${advice}`)
    .join(' ');
  const isStandalone = members.some(({ role }) => role === 'standalone');
  const voters = members.filter(isVoter);
  const alive = voters.filter(({ health }) => health === 'alive').length;
  const count = `${alive} of ${plural(voters.length, 'voter')} alive.`;
  if (!isStandalone && voters.length > 0 && leaderId === null) {
    return {
      tone: 'bad',
      title: 'No leader',
      detail: `${count} A quorum needs ${quorum}. ${warnings}`,
    };
  }
  if (!acceptsSessions && !countsForQuorum)
    return { tone: 'bad', title: 'Not serving', detail: warnings };
  if (!acceptsWrites) return { tone: 'bad', title: 'Refusing writes', detail: warnings };
  if (warnings) return { tone: 'warning', title: 'Degraded', detail: `${count} ${warnings}` };
  if (isStandalone)
    return { tone: 'good', title: 'Healthy', detail: 'Standalone server, without replication.' };
  const unknown = voters.filter(({ health }) => health === 'unknown').length;
  if (unknown > 0 && alive + unknown === voters.length) {
    return {
      tone: 'neutral',
      title: 'Serving',
      detail: `This server does not know the health of ${plural(unknown, 'voter')}.`,
    };
  }
  // Gossip shows neither the disks of the other voters, nor whether they exchange votes.
  const margin = alive > quorum ? `A quorum needs ${quorum}.` : 'One more failure can stop writes.';
  const detail = `${count} ${margin}`;
  return alive === voters.length
    ? { tone: 'good', title: 'Healthy', detail }
    : { tone: 'warning', title: 'Degraded', detail };
}
