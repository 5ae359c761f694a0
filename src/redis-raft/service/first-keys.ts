import type { Batch } from '../../redis/server/index.ts'

/** The list is made in one step. */
const keyCountMax = 2_048

/** Returns the keys that these batches will probably look up first, in their order. Only the speed depends on it. */
export function firstKeysOf(batches: readonly Batch[]): readonly string[] {
  const keys: string[] = []
  for (let at = 0; at < batches.length; at++) {
    const { requests } = batches[at] as Batch
    for (let index = 0; index < requests.length; index++) {
      const { args, command } = requests[index] as Batch['requests'][number]
      // A script declares keys that it may never use, so only its first one counts.
      const range = command.kind === 'script' ? firstOfScript : command.data?.keys
      if (range === undefined) continue
      const last = Math.min(args.length - 1, range[1] < 0 ? args.length + range[1] : range[1])
      for (let key = range[0]; key <= last; key += range[2])
        if (keys.push(args[key] as string) === keyCountMax) return keys
    }
  }
  return keys
}

const firstOfScript = [3, 3, 1] as const
