// XNACK: a consumer gives pending entries back, and any other can claim them at once.
import { countInSteps, mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { deliveryAt, deliveryCountMax, deliveryField, encodeDelivery } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { noEvents } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { findGroup, noGroup } from './stream-groups.ts'
import { noId, readId } from './stream-ids.ts'

interface Release {
  /** The ids as the client has sent them. */
  readonly ids: readonly string[]
  readonly count: number | undefined
  /** FORCE: entries that are not pending are released too. */
  readonly isForced: boolean
}

/** What each mode makes of the delivery count. */
const modes = new Map<string, (count: number) => number>([
  ['SILENT', (count) => (count === deliveryCountMax ? count : Math.max(0, count - 1))],
  ['FAIL', (count) => count],
  ['FATAL', () => deliveryCountMax],
])

const { update } = presets({ group: 'stream', type: 'stream' })

export const streamReleases: Readonly<Record<string, Command>> = {
  XNACK: {
    ...update,
    arity: -7,
    mayGrow: false,
    merge: 'none',
    flags: ['fast', 'wakes'],
    events: noEvents,
    run: release,
  },
}

function* release(
  keyspace: Keyspace,
  [key = '', group = '', mode = '', ...args]: readonly string[],
): Steps<Reply> {
  const found = findGroup(keyspace, { key, group })
  if (found === undefined) return noGroup({ key, group })
  const countAfter = modes.get(mode.toUpperCase())
  if (countAfter === undefined) return { error: 'ERR mode must be SILENT, FAIL, or FATAL' }
  const request = readRelease(args)
  if ('error' in request) return request
  const ids = yield* mapInSteps(request.ids, (arg) => readId(arg))
  if (!ids.every((id) => id !== undefined)) return noId
  return yield* countInSteps(ids, (id) => {
    const before = found.deliveries.find(deliveryAt(id))
    if (before === undefined && !(request.isForced && keyspace.has(key, 'stream', id))) return false
    const count = request.count ?? countAfter(before?.count ?? 0)
    const released = { consumer: '', atMs: 0, count, release: found.lastRelease + 1 }
    keyspace.setStreamValue(key, deliveryField(group, id), encodeDelivery(released))
    return true
  })
}

function readRelease(args: readonly string[]): Release | Refusal {
  let ids: readonly string[] | undefined
  let count: number | undefined
  let isForced = false
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    const hasValue = at + 1 < args.length
    if (option === 'FORCE') isForced = true
    else if (option === 'RETRYCOUNT' && hasValue) {
      count = parseIndex(args[++at] as string)
      if (count === undefined) return errors.notInteger
      if (count < 0) return { error: 'ERR Invalid RETRYCOUNT value, must be >= 0' }
    } else if (option === 'IDS' && hasValue) {
      const idCount = parseIndex(args[++at] as string) ?? 0
      if (idCount < 1) return { error: 'ERR numids must be a positive integer' }
      ids = args.slice(at + 1, at + 1 + idCount)
      if (ids.length < idCount) return { error: "ERR number of IDs doesn't match numids" }
      at += idCount
    } else return { error: `ERR Unrecognized XNACK option '${args[at]?.slice(0, 128)}'` }
  }
  return ids === undefined ? { error: 'ERR syntax error, expected IDS keyword' } : { ids, count, isForced }
}
