// The code of each command. Their records, with keys, flags and events, are in `redis/commands`, which loads this module.
import {
  append,
  appendString,
  increment,
  insert,
  multiply,
  pop,
  power,
  toggle,
  trim,
} from './edit-commands.ts'
import { get, getMany } from './get-commands.ts'
import {
  arrayIndex,
  arrayLength,
  memory,
  objectKeys,
  objectLength,
  resp,
  stringLength,
  type,
} from './read-commands.ts'
import { clear, remove } from './remove-commands.ts'
import type { Run } from './requests.ts'
import { merge, set, setMany } from './set-commands.ts'

export type CommandName =
  | 'get'
  | 'mget'
  | 'set'
  | 'mset'
  | 'merge'
  | 'del'
  | 'clear'
  | 'toggle'
  | 'type'
  | 'resp'
  | 'memory'
  | 'numincrby'
  | 'nummultby'
  | 'numpowby'
  | 'strappend'
  | 'strlen'
  | 'objkeys'
  | 'objlen'
  | 'arrappend'
  | 'arrinsert'
  | 'arrindex'
  | 'arrlen'
  | 'arrpop'
  | 'arrtrim'

export const commands: Readonly<Record<CommandName, Run>> = {
  get,
  mget: getMany,
  set,
  mset: setMany,
  merge,
  del: remove,
  clear,
  toggle,
  type,
  resp,
  memory,
  numincrby: increment,
  nummultby: multiply,
  numpowby: power,
  strappend: appendString,
  strlen: stringLength,
  objkeys: objectKeys,
  objlen: objectLength,
  arrappend: append,
  arrinsert: insert,
  arrindex: arrayIndex,
  arrlen: arrayLength,
  arrpop: pop,
  arrtrim: trim,
}
