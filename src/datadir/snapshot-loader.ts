import { Writer } from '../base/writer.ts';
import type { Secrets } from '../io/secrets.ts';
import { StateLoader } from '../state/loader.ts';
import type { State, StateOptions } from '../state/state.ts';
import { applyTrailer, isTrailerMarker } from './zookeeper/trailer.ts';

/** Loads the slices of any snapshot file, including the first one of a preloaded take-over. */
export class SnapshotLoader extends StateLoader {
  private readonly stateOptions: StateOptions;
  private readonly secrets: Secrets;
  private trailer: Writer | null = null;

  constructor(options: StateOptions, secrets: Secrets) {
    super(options);
    this.stateOptions = options;
    this.secrets = secrets;
  }

  override accept(slice: Uint8Array): void {
    if (this.trailer !== null) this.trailer.raw(slice);
    else if (isTrailerMarker(slice)) this.trailer = new Writer();
    else super.accept(slice);
  }

  override finish(): State {
    const state = super.finish();
    if (this.trailer === null) return state;
    return applyTrailer(state, this.trailer.written(), this.stateOptions, this.secrets);
  }
}
