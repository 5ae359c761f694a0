// Commands without keys cover the slots of which this node is the primary, so that a loop over the primaries sees each key once.
import type { Reply } from '../../redis/codec/index.ts'
import { isError, ok, Request } from '../../redis/server/index.ts'
import type { SlotRange } from '../../redis/slots/index.ts'
import { hashOfString, slotCount } from '../../redis/structures/index.ts'

export interface OwnSlots {
  /** Returns the slots of which this node is the primary, in ascending order. */
  ownRanges(): readonly SlotRange[]
  /** The ranges with which recent scans have begun, by the number that their cursors contain. */
  readonly scanned: Map<number, readonly SlotRange[]>
  /** A number in [0, 1). */
  random(): number
}

/** The reply of a shard, and the end of the shard's slots when it replied. */
export interface ShardReply {
  readonly reply: Reply
  readonly end: number
}

/** Runs a request on the shard of a slot, wherever that is by now. */
type Ask = (slot: number, request: Request) => Promise<ShardReply>

const scannedCountMax = 256
/** The count of possible scan numbers. A cursor packs one with two numbers below `slotCount`, and must be a safe integer. */
const scanNumberCount = 2 ** 24
const changesFunctions = /^function\|(load|delete|flush|restore)$/

export async function runOnOwnSlots(request: Request, own: OwnSlots, ask: Ask): Promise<Reply> {
  const { command, subcommand } = request
  if (command.name === 'SCAN') return scan(request, own, ask)
  const name = subcommand?.name ?? command.lowerName
  const ranges = own.ownRanges()
  if (ranges.length === 0 && command.data === undefined) {
    if (changesFunctions.test(name)) return { error: 'READONLY This node leads no shard. Use the primaries.' }
    return (await ask(0, request)).reply
  }
  const replies: Reply[] = []
  for (let slot = nextSlot(ranges, 0); slot !== undefined;) {
    const { reply, end } = await ask(slot, request)
    if (isError(reply)) {
      const hasChanged = replies.length > 0 && (command.access === 'write' || changesFunctions.test(name))
      return hasChanged ? { error: `ERR It has run on only some shards of this node: ${reply.error}` } : reply
    }
    replies.push(reply)
    slot = nextSlot(ranges, end)
  }
  return merged(name, replies, own)
}

function merged(name: string, replies: readonly Reply[], own: OwnSlots): Reply {
  const lists = replies as readonly (readonly Reply[])[]
  switch (name) {
    case 'dbsize':
      return replies.reduce((sum: number, count) => sum + Number(count), 0)
    case 'keys':
      return ([] as Reply[]).concat(...lists)
    case 'randomkey': {
      const keys = replies.filter((key) => key !== null)
      return keys[Math.floor(own.random() * keys.length)] ?? null
    }
    // A script or library counts as missing if any shard lacks it, so that clients load it again.
    case 'script|exists':
      return lists[0]?.map((_, at) => Number(lists.every((list) => list[at] === 1))) ?? []
    case 'function|list':
      return lists.toSorted((one, other) => one.length - other.length)[0] ?? []
    default:
      return replies[0] ?? ok
  }
}

/**
 * Runs one step of SCAN. A cursor names the ranges with which its scan began, the first slot of the current shard, and the cursor
 * within that shard. So a scan finds each key of these ranges, also if their shards split or move meanwhile.
 */
async function scan({ args: [, cursor = '', ...options] }: Request, own: OwnSlots, ask: Ask): Promise<Reply> {
  const position = /^\d{1,16}$/.test(cursor) ? Number(cursor) : Number.NaN
  const current = remember(own)
  const number = position === 0 ? current : Math.floor(position / slotCount ** 2)
  const ranges = own.scanned.get(number)
  if (ranges === undefined) return { error: 'ERR invalid cursor' }
  const slot = nextSlot(ranges, Math.floor(position / slotCount) % slotCount)
  if (slot === undefined) return ['0', []]
  const { reply, end } = await ask(slot, new Request(['SCAN', `${position % slotCount}`, ...options]))
  if (!Array.isArray(reply)) return reply
  const [inner, keys] = [Number(reply[0]), reply[1]]
  const next = inner === 0 ? nextSlot(ranges, end) : slot
  return [next === undefined ? '0' : `${(number * slotCount + next) * slotCount + inner}`, keys]
}

/** Adds this node's current ranges to `scanned`, and returns their number. It is a hash, so a restart does not change it. */
function remember(own: OwnSlots): number {
  const { scanned } = own
  const ranges = own.ownRanges()
  const number = 1 + ((hashOfString(JSON.stringify(ranges)) >>> 0) % scanNumberCount)
  scanned.delete(number)
  if (scanned.set(number, ranges).size > scannedCountMax) scanned.delete(scanned.keys().next().value ?? 0)
  return number
}

/** The first slot of the ranges that is not below `slot`. */
function nextSlot(ranges: readonly SlotRange[], slot: number): number | undefined {
  const range = ranges.find(({ end }) => end > slot)
  return range && Math.max(range.first, slot)
}
