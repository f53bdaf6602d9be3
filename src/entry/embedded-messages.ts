import type { ServerConfig } from '../config/server-config.ts';

/** What a server that is embedded is given when its thread begins. */
export interface Assignment {
  readonly config: ServerConfig;
}

export type ToServer = 'close' | 'reload';

export type FromServer =
  | {
      readonly kind: 'listening';
      readonly address: string;
      readonly port: number;
      readonly securePort: number | null;
      readonly httpUrl: string | null;
    }
  | { readonly kind: 'serving' }
  | { readonly kind: 'log'; readonly line: LogLine }
  /** The last word: `error` is null after `close`. */
  | { readonly kind: 'ended'; readonly error: Ending | null };

/** Threads can't hand over errors as they are. */
export interface Ending {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
}

/** One thing that a server has to say. */
export interface LogLine {
  readonly level: 'info' | 'warn' | 'error';
  /** Constant text, to be searched for. */
  readonly message: string;
  /** Texts, numbers and booleans. */
  readonly fields: Readonly<Record<string, unknown>>;
}
