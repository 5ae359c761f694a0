// The errors with which the local replica refuses a request.
import type { Reply } from '../../redis/codec/index.ts'

export const wrongClock: Reply = {
  error: 'MISCONF The clock of this member shows a year after 2108. Set it.',
}
export const diskFull: Reply = {
  error: 'MISCONF The disk is full. Changes are refused until there is space, reads work.',
}
export const notSaved: Reply = {
  error: 'MISCONF The disk is full, and this would show a change that is not stored yet.',
}
