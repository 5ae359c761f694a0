import { LoneValue } from '../clocks/index.ts'
import type { Update } from './crdt-map.ts'
import type { Register } from './register.ts'

const siblingBytesMax = 1024 * 1024

/**
 * Splits an update into smaller ones whose merge gives it again. Concurrent writes of large values can together exceed a chunk of
 * a snapshot. In that case each resulting update has the writes of one actor, and replaces no value of another.
 */
export function withoutLargeSiblings(update: Update): readonly Update[] {
  if (!hasLargeSiblings(update)) return [update]
  const { seen, values, sums = [] }: Register<unknown> = update.register
  return seen.map((one) => {
    const isOwn = ({ actor }: { readonly actor: number }): boolean => actor === one.actor
    return {
      ...update,
      register: { seen: [one], values: values.filter(isOwn), sums: sums.filter(isOwn) },
    } as Update
  })
}

function hasLargeSiblings({ register }: Update): boolean {
  if (register instanceof LoneValue || register.values.length < 2) return false
  let bytes = 0
  for (const { value } of register.values) if (typeof value === 'string') bytes += value.length
  return bytes > siblingBytesMax
}
