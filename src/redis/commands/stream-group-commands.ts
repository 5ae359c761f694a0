import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, ok, type Refusal } from './command.ts'
import { managesGroup } from './event-rules.ts'
import type { Args, KeyFlags } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { saveState, stateOf } from './stream.ts'
import {
  findGroup,
  type GroupName,
  noteAttempt,
  removeConsumer,
  removeGroup,
  saveGroup,
} from './stream-groups.ts'
import { noId, readId, readLooseId } from './stream-ids.ts'
import { nameProblem } from './stream-requests.ts'
import { type SubcommandRow, withHelp } from './subcommands.ts'

/** For each subcommand, the least number of arguments after the name of the group. */
const argumentCounts: Readonly<Record<string, number>> = {
  CREATE: 1,
  SETID: 1,
  DESTROY: 0,
  CREATECONSUMER: 1,
  DELCONSUMER: 1,
}

const noStream =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option ' +
  'to create an empty stream automatically.'

const subcommands: readonly SubcommandRow[] = [
  [-5, 'CREATE <key> <group> (<id>|$) [MKSTREAM] [ENTRIESREAD <count>]', 'Creates a consumer group.'],
  [5, 'CREATECONSUMER <key> <group> <consumer>', 'Adds a consumer.'],
  [5, 'DELCONSUMER <key> <group> <consumer>', 'Removes a consumer and its pending entries.'],
  [4, 'DESTROY <key> <group>', 'Deletes a group.'],
  [-5, 'SETID <key> <group> (<id>|$) [ENTRIESREAD <count>]', 'Sets the last delivered id of a group.'],
]

export const streamGroupCommands: Readonly<Record<string, Command>> = {
  XGROUP: {
    group: 'stream',
    arity: -2,
    flags: ['queue', 'wakes'],
    subcommands,
    keys: [2, 2, 1],
    type: 'stream',
    keyFlags: keyFlagsOf,
    isWrite: true,
    mayGrow: creates,
    merge: 'none',
    events: managesGroup,
    run: withHelp('XGROUP', subcommands, manage),
  },
}

function* manage(keyspace: Keyspace, [action = '', key, group, ...args]: readonly string[]): Steps<Reply> {
  const name = action.toUpperCase()
  const count = argumentCounts[name]
  if (count === undefined) return { error: `ERR unknown subcommand '${action}'. Try XGROUP HELP.` }
  const hasOptions = name === 'CREATE' || name === 'SETID'
  if (
    key === undefined ||
    group === undefined ||
    args.length < count ||
    (!hasOptions && args.length > count)
  ) {
    return { error: `ERR wrong number of arguments for 'xgroup|${action.toLowerCase()}' command` }
  }
  const options = hasOptions ? readGroupOptions(args.slice(1), name === 'CREATE') : noOptions
  if (options === undefined) {
    return { error: `ERR unknown subcommand or wrong number of arguments for '${action}'. Try XGROUP HELP.` }
  }
  if ('error' in options) return options
  const exists = keyspace.typeOf(key) !== undefined
  if (!exists && !options.makesStream) return { error: noStream }
  const named = { key, group }
  const [arg = ''] = args
  const problem = nameProblem(group, arg)
  if (problem !== undefined) return problem
  if (name === 'CREATE') return create(keyspace, named, arg, options)
  if (name === 'DESTROY') return Number(yield* removeGroup(keyspace, named))
  if (findGroup(keyspace, named) === undefined) return noGroupFor(named)
  if (name === 'SETID') return setId(keyspace, named, arg, options)
  if (name === 'CREATECONSUMER') return createConsumer(keyspace, named, arg)
  return yield* removeConsumer(keyspace, named, arg)
}

interface GroupOptions {
  readonly makesStream: boolean
  readonly readCount: number | undefined
}

const noOptions: GroupOptions = { makesStream: false, readCount: undefined }

/** Parses the options of CREATE and SETID. Undefined if there is an unknown option. */
function readGroupOptions(args: readonly string[], isNew: boolean): GroupOptions | Refusal | undefined {
  let { makesStream, readCount } = noOptions
  for (let i = 0; i < args.length; i++) {
    const option = (args[i] as string).toUpperCase()
    if (option === 'MKSTREAM' && isNew) makesStream = true
    else if (option === 'ENTRIESREAD' && i + 1 < args.length) {
      const count = parseIndex(args[++i] as string)
      if (count === undefined) return errors.notInteger
      if (count < -1) return { error: 'ERR value for ENTRIESREAD must be positive or -1' }
      readCount = count < 0 ? undefined : count
    } else return undefined
  }
  return { makesStream, readCount }
}

function create(keyspace: Keyspace, name: GroupName, arg: string, { readCount }: GroupOptions): Reply {
  const state = stateOf(keyspace, name.key)
  const id = arg === '$' ? state.lastId : readId(arg)
  if (id === undefined) return noId
  // Saving a state creates the stream, for MKSTREAM.
  if (keyspace.typeOf(name.key) === undefined) saveState(keyspace, name.key, state)
  if (findGroup(keyspace, name) !== undefined)
    return { error: 'BUSYGROUP Consumer Group name already exists' }
  moveGroup(keyspace, name, id, readCount)
  return ok
}

function setId(keyspace: Keyspace, name: GroupName, arg: string, { readCount }: GroupOptions): Reply {
  const id = arg === '$' ? stateOf(keyspace, name.key).lastId : readLooseId(arg)
  if (id === undefined) return noId
  moveGroup(keyspace, name, id, readCount)
  return ok
}

function moveGroup(keyspace: Keyspace, name: GroupName, lastId: string, readCount: number | undefined): void {
  const { addedCount } = stateOf(keyspace, name.key)
  saveGroup(keyspace, name, { lastId, readCount: readCount && Math.min(readCount, addedCount) })
}

function createConsumer(keyspace: Keyspace, name: GroupName, consumer: string): Reply {
  if (findGroup(keyspace, name)?.consumers.has(consumer) === true) return 0
  noteAttempt(keyspace, name, consumer)
  return 1
}

export function noGroupFor({ key, group }: GroupName): Refusal {
  return { error: `NOGROUP No such consumer group '${group}' for key name '${key}'` }
}

function creates([, action = '']: Args): boolean {
  return /^create/i.test(action)
}

function keyFlagsOf(args: Args): KeyFlags {
  if (creates(args)) return ['RW insert']
  return /^setid$/i.test(args[1] ?? '') ? ['RW update'] : ['RW delete']
}
