// Comparisons of two registries. Each returns its findings as sentences.
import { isQuorateError } from '../../base/util/index.ts'
import type { RegistryRequests } from '../client/index.ts'
import { type HeldVersion, inLanes, placeOf, readObject, type Snapshot, titleOf } from './snapshot.ts'

const versionFields = ['id', 'guid', 'schemaType', 'schema', 'references', 'deleted'] as const
/** The settings that are compared. The target refuses any other setting that has an effect. */
const configFields = ['compatibilityLevel', 'normalize', 'validateNewSchemas']

/** Returns a finding for each schema that was registered at the target under an id that records of the source may carry. */
export function strangersIn(target: Snapshot, source: Snapshot): string[] {
  const held = [...target.versions.values()]
  const moved = new Set(
    held.filter((each) => source.versions.get(placeOf(each))?.id === each.id).map(({ id }) => id),
  )
  return held
    .filter(({ id }) => id <= source.lastId && !moved.has(id))
    .map(
      (each) =>
        `${placeOf(each)} is not in the source, but has one of its ids, ${each.id}: delete it permanently`,
    )
}

/** Returns what `copy` lacks of `original`, apart from the modes. The copy may have more. */
export function gapsIn(copy: Snapshot, original: Snapshot): string[] {
  const gaps = [...copy.problems]
  for (const [place, wanted] of original.versions) {
    const found = copy.versions.get(place)
    const field = versionFields.find((name) => JSON.stringify(found?.[name]) !== JSON.stringify(wanted[name]))
    if (field !== undefined)
      gaps.push(`${place} ${found === undefined ? 'is missing' : `differs in "${field}"`}`)
  }
  for (const [subject, { config = {} }] of original.settings) {
    const found = copy.settings.get(subject)?.config ?? {}
    const field = configFields.find((name) => (config[name] ?? found[name]) !== found[name])
    if (field !== undefined) gaps.push(`${titleOf(subject)} differs in "${field}"`)
  }
  // The highest id is compared only if there are versions, because a registry tells it only together with a schema.
  if (original.versions.size > 0 && copy.lastId < original.lastId)
    gaps.push(`the id ${original.lastId} is still free`)
  return gaps
}

/** Fetches each schema as a consumer does. `unreadable` are those that only other parsers than Quorate's understand. */
export async function fetchEach(
  target: RegistryRequests,
  source: Snapshot,
): Promise<{ readonly gaps: string[]; readonly unreadable: string[] }> {
  const gaps: string[] = []
  const unreadable: string[] = []
  const byId = new Map<number, HeldVersion>([...source.versions.values()].map((each) => [each.id, each]))
  await inLanes(byId.values(), async (wanted) => {
    const what = `the schema ${wanted.id} (${placeOf(wanted)})`
    for (const path of [`/schemas/ids/${wanted.id}`, `/schemas/guids/${wanted.guid}`])
      if ((await readObject(target, what, path))?.schema !== wanted.schema)
        gaps.push(`${what} is not at ${path}`)
    try {
      // A request for a format makes the registry parse the schema.
      await readObject(target, what, `/schemas/ids/${wanted.id}?format=default`)
    } catch (error) {
      if (!isQuorateError(error, 'invalid-argument')) throw error
      unreadable.push(error.message.replace(/^the registry refuses /, ''))
    }
  })
  return { gaps, unreadable }
}
