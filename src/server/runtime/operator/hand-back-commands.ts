import type { OperatorFields } from '../../admin/operator-actions.ts';
import type { HandBack } from '../hand-back/hand-back.ts';
import { type HandBackChoices, isIdList } from '../hand-back/messages.ts';
import { CommandRefusedError, type OperatorTable } from './dispatcher.ts';

type Names = 'check-hand-back' | 'hand-back' | 'hand-back-progress' | 'cancel-hand-back';

export function handBackCommands(handBack: HandBack): Pick<OperatorTable, Names> {
  return {
    'check-hand-back': {
      audit: null,
      run: (fields) => handBack.check(choicesIn(fields)).then(unlessRefused),
    },
    'hand-back': {
      audit: 'handBack',
      run: (fields) => handBack.begin(choicesIn(fields), fields.confirmed).then(unlessRefused),
    },
    'hand-back-progress': { audit: null, run: async () => handBack.takeProgress() },
    'cancel-hand-back': { audit: 'cancelHandBack', run: async () => handBack.cancel() },
  };
}

function choicesIn({ down, dropPolicy }: OperatorFields): HandBackChoices {
  if (!isIdList(down)) throw new CommandRefusedError('the server ids must be whole numbers');
  return { down: [...new Set(down)], dropPolicy: dropPolicy === true };
}

function unlessRefused<T>(result: T | string): T {
  if (typeof result === 'string') throw new CommandRefusedError(result);
  return result;
}
