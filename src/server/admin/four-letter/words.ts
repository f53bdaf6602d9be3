import {
  FOUR_LETTER_WORDS,
  type FourLetterWord,
  isFourLetterWord,
} from '../../../common/protocol/four-letter-words.ts';
import { answersCommands } from '../../health/service-state.ts';
import type { WordResponse } from '../../port/accept/handshake.ts';
import type { Connection } from '../../port/connection.ts';
import { ACCESS, WORDS_OF_ALL_TENANTS } from '../../security/access.ts';
import type { ProcessStatus } from '../process-status.ts';
import {
  configurationText,
  digestsText,
  directoriesText,
  environmentText,
} from './configuration.ts';
import { connectionLines, resetConnections } from './connections.ts';
import { dumpText } from './dump.ts';
import { healthText } from './health.ts';
import { KEEPER_ANSWERS } from './keeper.ts';
import { lostDirectoryLine } from './lost-directory.ts';
import { membersText } from './members.ts';
import { monitorText } from './monitor.ts';
import { readOnlyText, resetServer, serverText, statusText } from './status.ts';
import { watchesByConnection, watchesByPath, watchSummary } from './watch-lists.ts';

/** What `fourLetterWord` of ServerContext does. `connection` is null while no replica runs. */
export interface FourLetterWords {
  (
    word: string,
    connection: null,
    traceMask: bigint | undefined,
    from: string,
  ): string | null | undefined;
  (
    word: string,
    connection: Connection,
    traceMask?: bigint,
  ): string | WordResponse | null | undefined;
}

type Answer = (status: ProcessStatus, connection: Connection) => string | WordResponse;
type ProcessAnswer = (status: ProcessStatus, traceMask: bigint) => string;
type ByWord<T> = Readonly<Partial<Record<FourLetterWord, T>>>;
type TraceWord = 'gtmk' | 'stmk';
/** All other words need a replica, so the compiler asks here for the answer to a new word. */
type ReplicaWord = Exclude<FourLetterWord, keyof typeof PROCESS_ANSWERS | TraceWord>;

const ANSWERS: ByWord<Answer> = {
  srvr: serverText,
  stat: statusText,
  cons: (_, connection) => connectionLines(connection, false),
  crst: (_, connection) => resetConnections(connection),
  srst: resetServer,
  conf: configurationText,
  dump: (_, { context }) => dumpText(context),
  wchs: (_, { context }) => watchSummary(context),
  wchc: (_, { context }) => watchesByConnection(context),
  wchp: (_, { context }) => watchesByPath(context),
  dirs: directoriesText,
  hash: (_, { context }) => digestsText(context),
  mntr: (status, { context, tenant }) => monitorText(status, context, undefined, tenant),
  ...KEEPER_ANSWERS,
} satisfies Record<ReplicaWord, Answer>;

/** These need neither a leader nor a replica. */
const PROCESS_ANSWERS = {
  ruok: () => 'imok',
  isro: readOnlyText,
  envi: environmentText,
  hlth: healthText,
  mbrs: membersText,
} satisfies ByWord<ProcessAnswer>;

export const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests';
export const NEEDS_READ_ACCESS = 'the tenant of this address may not read every path';
/** What telnet sends for an interrupt: IAC IP IAC DM. It ends the connection. */
const TELNET_CLOSE = '\xff\xf4\xff\xfd';
/** Client requests, sessions and warnings: ZooKeeper's default. */
export const TRACE_MASK_DEFAULT = 306n;

/** The answers of one server. */
export function createFourLetterWords(status: ProcessStatus): FourLetterWords {
  const whitelist = status.config.fourLetterWhitelist;
  const enabled = new Set(
    FOUR_LETTER_WORDS.filter((word) => {
      const access = ACCESS.word[word];
      return access === 'open' || (access === 'whitelist' && whitelist.includes(word));
    }),
  );
  const always: ByWord<ProcessAnswer> = { ...PROCESS_ANSWERS, ...traceAnswers() };
  const answer = (
    word: FourLetterWord,
    connection: Connection | null,
    from: string,
    traceMask = 0n,
  ): string | WordResponse => {
    const refuse = (reason: string): string => {
      status.refusalLog.note('word-refused', from, { word, reason }, `${word} ${reason}`);
      return `${word} is not executed because ${reason}.\n`;
    };
    if (!enabled.has(word)) return refuse('it is not in the whitelist');
    if (WORDS_OF_ALL_TENANTS.has(word) && connection?.tenant?.readsEverything === false)
      return refuse(NEEDS_READ_ACCESS);
    // Health checks use these two words. The others stay available for finding the cause.
    const service = status.service();
    const { servesReads, clients, reasons } = service;
    const isReady = servesReads && clients !== 'existing-only';
    const isCheck = word === 'srvr' || word === 'stat';
    const isServing = connection !== null && (isCheck ? isReady : answersCommands(service));
    if (word === 'srvr' && !isServing) return `${NOT_SERVING}\n${lostDirectoryLine(reasons)}`;
    const text = isServing ? ANSWERS[word]?.(status, connection) : undefined;
    return text ?? always[word]?.(status, traceMask) ?? NOT_SERVING + (word === 'hash' ? '' : '\n');
  };
  const reply = (word: string, connection: Connection | null, traceMask?: bigint, from = '') => {
    if (word === TELNET_CLOSE) return '';
    if (!isFourLetterWord(word)) return null;
    if (word === 'stmk' && traceMask === undefined && enabled.has(word)) return undefined;
    if (connection === null) return answer(word, null, from, traceMask);
    const { traffic, context } = connection;
    // Counted around the answer: the asker sees itself with one packet received and none sent.
    traffic.packetsReceived++;
    context.traffic.packetsReceived++;
    const text = answer(word, connection, connection.remoteAddress, traceMask);
    if (typeof text !== 'string') return countedAtEnd(text, connection);
    countSent(connection);
    return text;
  };
  // Only the answers that need a connection are listings.
  return reply as FourLetterWords;
}

function* countedAtEnd(listing: WordResponse, connection: Connection): WordResponse {
  yield* listing;
  countSent(connection);
}

function countSent({ traffic, context }: Connection): void {
  traffic.packetsSent++;
  context.traffic.packetsSent++;
}

/** The trace mask is stored and reported, but has no effect. */
function traceAnswers(): Readonly<Record<TraceWord, ProcessAnswer>> {
  let kept = TRACE_MASK_DEFAULT;
  return {
    gtmk: () => `${kept}`,
    stmk: (_status, traceMask) => {
      kept = traceMask;
      return `${kept}`;
    },
  };
}
