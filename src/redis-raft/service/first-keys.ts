import type { Text } from '../../base/util/index.ts'
import type { Batch, Request } from '../../redis/server/index.ts'

/** The limit for the list of keys, which is built without a pause. */
const keyCountMax = 2_048
/** The key range (first, last, step) of a script. A script declares keys that it may never use, so only its first key counts. */
const firstOfScript = [3, 3, 1] as const
const noKeys: readonly Text[] = []

/** Returns the keys that these batches will probably look up first, in their order. Only the speed depends on it. */
export function firstKeysOf(batches: readonly Batch[]): readonly Text[] {
  const only = batches.length === 1 ? batches[0] : undefined
  if (only?.isTransaction === false && only.command.data?.keys?.[1] === 1) return noKeys
  const keys: Text[] = []
  for (let at = 0; at < batches.length && keys.length < keyCountMax; at++) {
    const batch = batches[at] as Batch
    if (!batch.isTransaction) addKeys(batch, keys)
    else for (const request of batch.requests) addKeys(request, keys)
  }
  return keys
}

function addKeys({ texts: args, command }: Request, keys: Text[]): void {
  const range = command.kind === 'script' ? firstOfScript : command.data?.keys
  if (range === undefined) return
  const last = Math.min(args.length - 1, range[1] < 0 ? args.length + range[1] : range[1])
  for (let at = range[0]; at <= last && keys.length < keyCountMax; at += range[2]) keys.push(args[at] as Text)
}
