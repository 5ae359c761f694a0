import { bytesFromLatin1, emptyBytes, StringMap } from '../../base/util/index.ts'
import { EffectDecoder } from '../../redis/dataset/index.ts'
import { headOf, recordsOf, splitIn } from './entry.ts'

interface ChangedKey {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
  /** Only of a string that is written whole. */
  readonly value: Uint8Array | undefined
  readonly isDelete: boolean
  readonly isOtherwise: false
}

/** A log entry for people, with each key that it changes once. Errors: `frame-malformed`, `format-unsupported`. */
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
  for (const record of recordsOf([part])) {
    if ('notice' in record) notes.add('messages')
    if (!('effects' in record)) continue
    for (const { kind, database, key, value } of decoder.decode(record.effects)) {
      if (kind === 'mapping' || kind === 'flush') {
        notes.add(kind === 'flush' ? `flush of database ${database}` : 'swap of databases')
        continue
      }
      notes.add(`database ${database}`)
      const id = `${database} ${key}`
      if (kind === 'expiry' && changes.has(id)) continue
      const whole = kind === 'string' ? bytesFromLatin1(`${value}`) : undefined
      const change = { key: bytesFromLatin1(key), rangeEnd: emptyBytes, value: whole }
      changes.set(id, { ...change, isDelete: kind === 'delete', isOtherwise: false })
    }
  }
  return { kind: 'transaction', text: [...notes].join(', '), changes: [...changes.values()] }
}
