// Facts that many commands share. A record spreads a preset, and then adds or overrides facts.
import type { Command, WriteCommand } from './command.ts'
import type { Facts, KeyFlags } from './facts.ts'

type Read = Pick<Command, 'group' | 'type' | 'keys' | 'flags'>
type Write = Pick<WriteCommand, 'group' | 'type' | 'keys' | 'isWrite' | 'mayGrow' | 'keyFlags'>

/** What a command does to its key, which is its first argument. A write must still state its `merge` and `events`. */
interface Presets {
  readonly read: Read
  /** A read with the flag `fast`. */
  readonly fastRead: Read
  /** Adds data and changes none, like SADD. */
  readonly insertion: Write
  /** Changes data without returning it, like HSET. */
  readonly update: Write
  /** Changes data and returns it, like INCR. */
  readonly change: Write
  /** Replaces a key of any type, like SET. */
  readonly overwrite: Write
  /** Replaces a key of any type by a result from other keys, like ZRANGESTORE. */
  readonly storing: Write
  /** Sets or removes a TTL, like EXPIRE. This preset and those below may run on a full node. */
  readonly ttlUpdate: Write
  /** Removes data without returning it, like HDEL. */
  readonly removal: Write
  /** Removes data and returns it, like LPOP. */
  readonly extraction: Write
  /** Moves data from the first key to the second, like LMOVE. It checks their types itself. */
  readonly transfer: Write
}

export function presets(subject: Pick<Command, 'group' | 'type'>): Presets {
  const read = { ...subject, keys: [1, 1, 1] } as const
  const growing = (...keyFlags: KeyFlags): Write => ({ ...read, isWrite: true, mayGrow: true, keyFlags })
  const shrinking = (...keyFlags: KeyFlags): Write => ({ ...read, isWrite: true, mayGrow: false, keyFlags })
  return {
    read,
    fastRead: { ...read, flags: ['fast'] },
    insertion: growing('RW insert'),
    update: growing('RW update'),
    change: growing('RW access update'),
    overwrite: { ...growing('OW update'), type: undefined },
    storing: { ...growing('OW update', 'RO access'), type: undefined },
    ttlUpdate: shrinking('RW update'),
    removal: shrinking('RW delete'),
    extraction: shrinking('RW access delete'),
    transfer: { ...shrinking('RW access delete', 'RW insert'), keys: [1, 2, 1], type: undefined },
  }
}

/**
 * Returns the facts for keys that follow a `numkeys` argument at `position`, perhaps after a target key.
 * The command itself must check their types.
 */
export function countedKeys(
  position: number,
  { hasTarget = false }: { readonly hasTarget?: boolean } = {},
): Pick<Facts, 'findKeys' | 'hasMovableKeys'> & { readonly keys: undefined; readonly type: undefined } {
  return {
    keys: undefined,
    type: undefined,
    hasMovableKeys: true,
    findKeys: (args) => {
      const end = position + 1 + Number(args[position])
      if (!Number.isInteger(end) || end <= position + 1 || end > args.length) return undefined
      return [...(hasTarget ? args.slice(1, 2) : []), ...args.slice(position + 1, end)]
    },
  }
}
