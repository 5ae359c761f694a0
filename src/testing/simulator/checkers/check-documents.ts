/**
 * One JSON document goes through numbered versions, and each version is a known text. This file has the commands that lead to
 * each, and what a plain object then is. It uses no server code.
 */
import type { AtomicCommand } from './consistent-history.ts'
import type { Violation } from './history.ts'

export const documentPromises = {
  whole: 'consistent Redis: a document is exactly one of its versions',
  kept: 'consistent Redis: a document has each acknowledged change, and none that was not sent',
} as const

export const documentKey = 'document'

/** The versions that a read may show: the last one that was known when it began, and the last one sent when it ended. */
export interface VersionRange {
  readonly known: number
  readonly sent: number
}

interface Model {
  version: number
  log: string[]
  members: Record<string, { readonly text: string }>
}

/** The document is written whole at each multiple of this, which also bounds the work of `modelAt`. */
const cycle = 50
/** The texts are long, so that the array has several pages and the object a part for each member. */
const [logLengthMax, memberCount, textSize] = [12, 7, 150]

/** Returns the commands that turn the version before into this one. The first version is 1. */
export function commandsFor(version: number): readonly AtomicCommand[] {
  if (version % cycle === 1) return [['JSON.SET', documentKey, '$', JSON.stringify(modelAt(version))]]
  const { length } = modelAt(version - 1).log
  const text = JSON.stringify(textOf(version))
  return [
    ['JSON.NUMINCRBY', documentKey, '$.version', '1'],
    ['JSON.ARRINSERT', documentKey, '$.log', `${version % (length + 1)}`, text],
    ...(length === logLengthMax ? [['JSON.ARRPOP', documentKey, '$.log', '0']] : []),
    ['JSON.MERGE', documentKey, '$.members', `{"${nameOf(version)}":{"text":${text}}}`],
    ['JSON.DEL', documentKey, `$.members.${nameOf(version + 2)}`],
  ]
}

/** Checks the reply to JSON.GET, which is null before the first version. Returns the version, or what is wrong. */
export function checkDocument(text: string | null, { known, sent }: VersionRange): number | Violation {
  const version = text === null ? 0 : Number(/^\{"version":(\d+),/.exec(text)?.[1] ?? Number.NaN)
  if (text !== null && !(version > 0 && text === JSON.stringify(modelAt(version))))
    return { promise: documentPromises.whole, facts: text.replace(/\.{3,}/g, '') }
  if (version >= known && version <= sent) return version
  return {
    promise: documentPromises.kept,
    facts: `it has version ${version}, not one of ${known} to ${sent}`,
  }
}

function modelAt(version: number): Model {
  const model: Model = { version: version - ((version - 1) % cycle), log: [], members: {} }
  while (model.version < version) {
    const text = textOf(++model.version)
    model.log.splice(model.version % (model.log.length + 1), 0, text)
    if (model.log.length > logLengthMax) model.log.shift()
    model.members[nameOf(model.version)] = { text }
    delete model.members[nameOf(model.version + 2)]
  }
  return model
}

function textOf(version: number): string {
  return `${version}`.padEnd(textSize, '.')
}

function nameOf(version: number): string {
  return `m${version % memberCount}`
}
