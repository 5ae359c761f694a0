import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { RegistryRequests } from '../client/index.ts'
import {
  type HeldVersion,
  inLanes,
  pathOf,
  placeOf,
  readSettings,
  readSnapshot,
  readSubjects,
  type Snapshot,
  titleOf,
} from './snapshot.ts'
import { fetchEach, gapsIn, strangersIn } from './verify.ts'

/** A subject that exists for a moment, to use up an id. */
const scratchSubject = 'quorate-import-scratch'

export type Moved =
  /** The move has failed, and the target is still closed. */
  | { readonly problems: readonly string[] }
  | {
      readonly versionCount: number
      readonly subjectCount: number
      /** The mode that the target has after the move. */
      readonly mode: string
      /** The schemas that the target serves and cannot parse, each with the cause. */
      readonly unreadable: readonly string[]
    }

interface Registries {
  readonly source: RegistryRequests
  readonly target: RegistryRequests
  /** Called with each version that is sent. */
  onCopied?(): void
}

/**
 * Copies the source into the target. Throws the errors of `RegistryRequests` only until the target is closed. Later ones are
 * `problems`.
 */
export async function moveRegistry(registries: Registries): Promise<Moved> {
  await close(registries)
  try {
    return await moveIntoClosed(registries)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return { problems: [error.message] }
  }
}

async function close({ source, target }: Registries): Promise<void> {
  try {
    await write(target, 'the mode IMPORT', 'PUT', '/mode', { mode: 'IMPORT' })
  } catch (error) {
    if (!isQuorateError(error, 'invalid-argument')) throw error
    // The target has subjects, so it refuses the mode without `force`. It is forced only if the source has subjects too, because
    // a wrong or swapped address should not close it.
    if ((await readSubjects(source)).size === 0)
      throw new QuorateError(
        'invalid-argument',
        'the source has no subjects, and the target has some: nothing is changed',
      )
    await setMode(target, undefined, 'IMPORT')
  }
}

async function moveIntoClosed(registries: Registries): Promise<Moved> {
  const { source, target } = registries
  await deleteScratch(target)
  const wanted = await readSource(source)
  const held = await readSnapshot(target)
  // If the source was not read completely, nobody can tell whether the schemas in the target came from it.
  const isUnclear = wanted.problems.length > 0 && held.versions.size > 0
  const obstacles = isUnclear ? wanted.problems : [...held.problems, ...strangersIn(held, wanted)]
  if (obstacles.length > 0) return { problems: obstacles }

  const refusals = [...wanted.problems, ...(await copy(registries, wanted, held))]
  if (refusals.length > 0) return { problems: refusals }

  const { gaps, unreadable } = await fetchEach(target, wanted)
  gaps.push(...gapsIn(await readSnapshot(target), wanted))
  if (gaps.length > 0) return { problems: gaps.map((gap) => `in the target, ${gap}`) }
  const changes = changesSince(wanted, await readSource(source))
  if (changes.length > 0) return { problems: changes.map((change) => `the source has changed: ${change}`) }

  // Modes open the target, so they come last, and that of the registry is the very last.
  const subjects = [...wanted.settings].filter(([subject]) => subject !== undefined)
  await inLanes(subjects, async ([subject, { mode }]) => {
    if (mode !== undefined) await setMode(target, subject, mode)
  })
  const mode = String(wanted.settings.get(undefined)?.mode ?? 'READWRITE')
  await setMode(target, undefined, mode)
  return { versionCount: wanted.versions.size, subjectCount: subjects.length, mode, unreadable }
}

async function readSource(source: RegistryRequests): Promise<Snapshot> {
  try {
    const snapshot = await readSnapshot(source)
    return { ...snapshot, problems: snapshot.problems.map((problem) => `at the source, ${problem}`) }
  } catch (error) {
    throw isQuorateError(error) ? new QuorateError(error.code, `at the source, ${error.message}`) : error
  }
}

/**
 * Copies settings and versions, and returns the target's refusals. It goes on after one, so that a run shows all that must be
 * mended.
 */
async function copy({ target, onCopied }: Registries, wanted: Snapshot, held: Snapshot): Promise<string[]> {
  const refusals: string[] = []
  const attempt = (request: Promise<unknown>): Promise<unknown> =>
    request.catch((error: unknown) => {
      if (!isQuorateError(error, 'invalid-argument')) throw error
      refusals.push(error.message)
    })
  for (const [subject, { config }] of wanted.settings) {
    const what = `the settings of ${titleOf(subject)}`
    // A mode from an earlier run would take the subject out of the import.
    if (subject !== undefined) await target.send(what, { method: 'DELETE', path: pathOf('mode', subject) })
    await target.send(what, { method: 'DELETE', path: pathOf('config', subject) })
    if (config !== undefined) await attempt(write(target, what, 'PUT', pathOf('config', subject), config))
  }
  const versions = [...wanted.versions.values()].sort((left, right) => left.id - right.id)
  // The ids of permanently deleted schemas may still be in records, so the target must not give them out. A scratch schema moves
  // its counter past them, with an id that no record has.
  if (Math.max(held.lastId, versions.at(-1)?.id ?? -1) < wanted.lastId) {
    const scratch = { schema: '"null"', id: wanted.lastId + 1, version: 1 }
    await write(target, 'the next id', 'POST', `/subjects/${scratchSubject}/versions?deleted=true`, scratch)
    await deleteScratch(target)
  }
  for (const each of referencesFirst(versions)) {
    const path = `${pathOf('subjects', each.subject)}/versions?deleted=${each.deleted}`
    await attempt(write(target, `${placeOf(each)} (id ${each.id})`, 'POST', path, each))
    onCopied?.()
  }
  return refusals
}

/**
 * Yields the versions so that each comes after those it refers to. Ids have this order too, unless the source was filled by an
 * import.
 */
function* referencesFirst(versions: readonly HeldVersion[]): Generator<HeldVersion, void, void> {
  const waiting = new Map(versions.map((each) => [placeOf(each), each]))
  for (let before = Infinity; waiting.size < before;) {
    before = waiting.size
    for (const [place, each] of waiting) {
      if (each.references.some((reference) => waiting.has(placeOf(reference)))) continue
      waiting.delete(place)
      yield each
    }
  }
  // These refer to each other, and the target will refuse them.
  yield* waiting.values()
}

function changesSince(before: Snapshot, after: Snapshot): string[] {
  const modes = [...after.settings].filter(
    ([subject, { mode }]) => before.settings.get(subject)?.mode !== mode,
  )
  const added = [...after.versions.keys()].filter((place) => !before.versions.has(place))
  return [
    ...gapsIn(after, before),
    ...added.map((place) => `${place} is new`),
    ...modes.map(([subject]) => `${titleOf(subject)} has another mode`),
    ...(added.length === 0 && after.lastId > before.lastId ? [`the id ${after.lastId} is new`] : []),
  ]
}

async function setMode(target: RegistryRequests, subject: string | undefined, mode: unknown): Promise<void> {
  const what = `the mode ${JSON.stringify(mode)} for ${titleOf(subject)}`
  await write(target, what, 'PUT', `${pathOf('mode', subject)}?force=true`, { mode })
  if ((await readSettings(target, subject)).mode !== mode)
    throw new QuorateError('conflict', `${what} did not last`)
}

async function deleteScratch(target: RegistryRequests): Promise<void> {
  await target.send(titleOf(scratchSubject), {
    method: 'DELETE',
    path: `/subjects/${scratchSubject}?permanent=true`,
  })
}

async function write(
  target: RegistryRequests,
  what: string,
  method: 'POST' | 'PUT',
  path: string,
  body: object,
): Promise<void> {
  if ((await target.send(what, { method, path, body: JSON.stringify(body) })) === undefined)
    throw new QuorateError('unimplemented', `the target does not answer as a schema registry, for ${what}`)
}
