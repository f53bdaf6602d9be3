/** The JSON that the members exchange about a hand-back, and that the command receives. */
import { DecodeError } from '../../../common/base/reader.ts';
import type { ExportSurvey } from '../../datadir/zookeeper/export-survey.ts';
import { type Report, type Result, STEPS } from './protocol.ts';

/** What the operator has chosen. */
export interface HandBackChoices {
  /** The ids of the members that take no part. */
  readonly down: readonly number[];
  readonly dropPolicy: boolean;
}

export interface Run {
  /** Random, and known only to the participants. It authorizes their reports. */
  readonly id: string;
  /** The number of the membership in which the participants are a quorum. */
  readonly configurationId: number;
  readonly participants: readonly number[];
  readonly down: readonly number[];
  readonly dropPolicy: boolean;
}

/** From the member that has the command to another participant, while both serve. */
export type Request =
  | { readonly ask: 'check' }
  /** A `holdMs` of 0 ends the hold. */
  | { readonly ask: 'hold'; readonly run: Run; readonly holdMs: number }
  | { readonly ask: 'stop'; readonly run: Run };

/** The answer to `check`. */
export interface MachineCheck {
  readonly obstacles: readonly string[];
  /** False if it has no fence of its own, and so would only leave its export in `dataDir`. */
  readonly installs: boolean;
  readonly dataDir: string;
  readonly configurationId: number;
  /** The members that it is connected to. */
  readonly connected: readonly number[];
  readonly dynamicObservers: readonly string[];
}

/** The answer to `hold` and `stop`. */
export interface Consent {
  readonly refusal: string | null;
  /** Equal on servers whose logs are level. */
  readonly logEnd: string;
}

/** Sent and answered alike: all the reports that the sender has. */
export interface Exchange {
  readonly runId: string;
  readonly reports: readonly Report[];
  /** The operator has asked the sender to cancel. */
  readonly isCancelled: boolean;
}

export interface MachineReadiness extends Pick<MachineCheck, 'obstacles'> {
  readonly serverId: number;
  readonly host: string;
  readonly isVoter: boolean;
  readonly isDown: boolean;
  /** Null, like `dataDir`, if it has not answered. */
  readonly installs: boolean | null;
  readonly dataDir: string | null;
}

export interface Readiness {
  readonly isReady: boolean;
  readonly configurationId: number;
  readonly machines: readonly MachineReadiness[];
  /** Those that concern no single machine. */
  readonly obstacles: readonly string[];
  readonly dynamicObservers: readonly string[];
  readonly survey: ExportSurvey;
}

/** The latest run, as one participant sees it. */
export interface RunProgress {
  readonly serverId: number;
  readonly participants: readonly number[];
  readonly down: readonly number[];
  readonly reports: readonly Report[];
  /** The participants that this one waits for, and that have been silent for too long. */
  readonly unreachable: readonly number[];
}

const RUN_ID = /^[0-9a-f]{32}$/;

export function isIdList(value: unknown): value is number[] {
  return Array.isArray(value) && value.every(Number.isSafeInteger);
}

export function isRun(value: unknown): value is Run {
  const { id, configurationId, participants, down, dropPolicy } = Object(value);
  return (
    isText(id) &&
    RUN_ID.test(id) &&
    Number.isSafeInteger(configurationId) &&
    isIdList(participants) &&
    isIdList(down) &&
    typeof dropPolicy === 'boolean'
  );
}

export function isRequest(value: unknown): value is Request {
  const { ask, run, holdMs } = Object(value);
  if (ask === 'check') return true;
  return isRun(run) && (ask === 'stop' || (ask === 'hold' && Number.isSafeInteger(holdMs)));
}

export function isMachineCheck(value: unknown): value is MachineCheck {
  const { obstacles, dataDir, connected, dynamicObservers } = Object(value);
  return isTexts(obstacles) && isText(dataDir) && isIdList(connected) && isTexts(dynamicObservers);
}

export function isConsent(value: unknown): value is Consent {
  const { refusal, logEnd } = Object(value);
  return (refusal === null || isText(refusal)) && isText(logEnd);
}

export function isExchange(value: unknown): value is Exchange {
  const { runId, reports } = Object(value);
  return isText(runId) && Array.isArray(reports) && reports.every(isReport);
}

export function isReport(value: unknown): value is Report {
  const { serverId, step, data, failure, result } = Object(value);
  return (
    Number.isSafeInteger(serverId) &&
    STEPS.includes(step) &&
    // A report without data would agree with any export.
    (isText(data) || (data === null && (step === 'exporting' || step === 'abandoned'))) &&
    (failure === null || isText(failure)) &&
    (step === 'finished' ? isResult(result) : result === null)
  );
}

export function validated<T>(value: unknown, isValid: (value: unknown) => value is T): T {
  if (isValid(value)) return value;
  throw new DecodeError('malformed message about a hand-back');
}

function isResult(value: unknown): value is Result {
  const { dataDir, dataLogDir, requiredFlags } = Object(value);
  return isText(dataDir) && isText(dataLogDir) && isTexts(requiredFlags);
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every(isText);
}
