import { bytesFromLatin1, emptyBytes, StringMap } from '../../base/util/index.ts'
import { EffectDecoder, type Name, renameCountIn, targetOf } from '../../redis/dataset/index.ts'
import { headOf, recordsOf, splitIn } from './entry.ts'

interface ChangedKey {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
  /** The new value, if the key is a string that is written whole. */
  readonly value: Uint8Array | undefined
  readonly isDelete: boolean
  readonly isOtherwise: false
}

/**
 * Returns a readable description of a log entry, which lists each changed key once. Errors: `frame-malformed`,
 * `format-unsupported`.
 */
export function describePart(part: Uint8Array): {
  readonly kind: string
  readonly text: string
  readonly changes: readonly ChangedKey[]
} {
  const child = splitIn(part)
  if (child !== undefined)
    return { kind: 'split', text: `slots from ${child.first} go to group ${child.group}`, changes: [] }
  const { isFirst, isLast } = headOf(part)
  if (!isFirst || !isLast)
    return { kind: 'part', text: isLast ? 'ends a large write' : 'of a large write', changes: [] }
  const decoder = new EffectDecoder()
  const changes = new StringMap<ChangedKey>()
  const notes = new Set<string>()
  const add = ({ database, key }: Name, value: Uint8Array | undefined, isDelete: boolean): void => {
    notes.add(`database ${database}`)
    const change = { key: bytesFromLatin1(key), rangeEnd: emptyBytes, value }
    changes.set(`${database} ${key}`, { ...change, isDelete, isOtherwise: false })
  }
  for (const record of recordsOf([part])) {
    if ('notice' in record) notes.add('messages')
    if (!('effects' in record)) continue
    for (const effect of decoder.decode(record.effects)) {
      const { kind, database, key, value } = effect
      if (renameCountIn(effect) !== undefined) continue
      if (kind === 'mapping' || kind === 'flush') {
        notes.add(kind === 'flush' ? `flush of database ${database}` : 'swap of databases')
        continue
      }
      if (kind === 'expiry' && changes.has(`${database} ${key}`)) continue
      const whole = kind === 'string' ? bytesFromLatin1(`${value}`) : undefined
      add(effect, whole, kind === 'delete' || kind === 'rename')
      if (kind === 'rename') add(targetOf(effect), undefined, false)
    }
  }
  return { kind: 'transaction', text: [...notes].join(', '), changes: [...changes.values()] }
}
